"""The controllers that publish the Pod addresses behind a Service, as EndpointSlices and as legacy Endpoints.

Read `service_pods.py` (which events cause a sync), `endpoint_slice_controller.py`, `pod_endpoint.py` (when a Pod is a
ready endpoint) and `endpoint_slice_plan.py` (how endpoints are packed into slices). The other files can be skipped at
first.
Upstream: pkg/controller/{endpoint,endpointslice,endpointslicemirroring} and k8s.io/endpointslice.
"""

from kubesim.controllers.endpoints.endpoint_slice_controller import EndpointSliceController
from kubesim.controllers.endpoints.endpoint_slice_mirroring_controller import EndpointSliceMirroringController
from kubesim.controllers.endpoints.endpoints_controller import EndpointsController

__all__ = ["EndpointSliceController", "EndpointSliceMirroringController", "EndpointsController"]
