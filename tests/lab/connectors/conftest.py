"""Fixtures of both connector scenarios. They need separate clusters, because the example's Spark version has no Iceberg release."""

import pytest

from .data_services import Laptop


@pytest.fixture
def laptop(lab, tmp_path):
    return Laptop(lab, tmp_path)
