"""The reason for a restart names a newly installed sparkd."""

from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit import Service, file_sha256
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit_rules import Unit


def test_a_new_release_takes_precedence_over_the_changed_unit_file(tmp_path):
    installation = tmp_path / "sparkd-0.6.0-3.11-x86_64-0123456789ab"
    installation.mkdir()
    (tmp_path / "current").symlink_to(installation)
    marker = tmp_path / "current/.artifact.sha256"
    marker.write_text("old")
    (tmp_path / "unit").write_text(f"ExecStartPre=sha256sum {marker}\n")
    (tmp_path / "started-with").write_text(f"{file_sha256(str(marker))}  {marker}\n")
    service = Service({"unit": "x.service", "health": None, "watch": f"{tmp_path}/started-with", "name": ""}, forecast=[])
    unit = Unit("loaded", "active", need_reload=True, fragment_path=f"{tmp_path}/unit")
    assert service.find_restart_reason(unit) == "its unit file changed"
    marker.write_text("new")
    assert service.find_restart_reason(unit) == "sparkd 0.6.0 was installed"
