"""Custom resources: kinds that users add at run time with a CustomResourceDefinition (CRD).

`serving.py` reconciles CRDs, and `custom_object.py` decodes and validates custom resources with the schema functions in
`structural.py`. `definition_rules.py` validates the CRDs themselves.

Upstream: k8s.io/apiextensions-apiserver.
"""
