"""Parsing of the package states that dpkg-query prints."""

from __future__ import annotations

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.host_state import installed


def test_only_fully_installed_packages_count() -> None:
    text = "ii |sudo\nhi |procps\nrc |openssh-client\nun |scala\niU |half\n"
    assert installed(text) == {"sudo", "procps"}


def test_output_without_packages() -> None:
    assert installed("") == set()
