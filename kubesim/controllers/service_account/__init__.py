"""The controllers that create default ServiceAccounts and populate token Secrets.

Upstream: pkg/controller/serviceaccount.
"""

from kubesim.controllers.service_account.controller import ServiceAccountController
from kubesim.controllers.service_account.tokens_controller import TokensController

__all__ = ["ServiceAccountController", "TokensController"]
