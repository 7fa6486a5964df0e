"""The systemd unit of a bundle's REST proxy, installed as the bundle's README says."""

import json
import re
import shlex

from labs import run, until

PROXY = "127.0.0.1:16066"
#: The unit allows the local account with the bundle's name.
INSTALL = f"""useradd --create-home ada
ln -sf "$(bash -lc 'command -v sparkd')" /usr/local/sbin/sparkd
install -m 0644 /etc/spark-client/sparkd-proxy.service /etc/systemd/system/
# This host's master has the proxy's usual port.
sed -i s/127.0.0.1:6066/{PROXY}/ /etc/systemd/system/sparkd-proxy.service
systemctl daemon-reload
systemctl start sparkd-proxy"""
REMOVE = """systemctl stop sparkd-proxy; rm -r /etc/systemd/system/sparkd-proxy.service /etc/spark-client /usr/local/sbin/sparkd
userdel --remove ada"""
STATUS = f"""import http.client, sys
connection = http.client.HTTPConnection("{PROXY}")
connection.request("GET", "/v1/submissions/status/" + sys.argv[1])
print(connection.getresponse().read().decode())"""
#: SparkSubmitOperator runs this command, and then polls the status. The jar does not exist, so that no driver JVM starts.
SUBMIT = (
    f"SPARK_CONF_DIR=$HOME spark-submit --master spark://{PROXY} --deploy-mode cluster --conf spark.master.rest.enabled=true "
    "--driver-memory 512m --class Missing file:/no/such.jar 2>&1"
)


def test_the_proxy_adds_the_bundles_token_only_for_the_allowed_account(lab):
    def status(account, driver_id):
        command = shlex.join(["runuser", "-u", account, "--", "python3", "-c", STATUS, driver_id])
        return json.loads(lab.on_host("spark-a", f"cd /; {command} 2>/dev/null || echo '{{}}'"))

    finished = lab.submit("--", "true")
    run("podman", "cp", lab.bundles / "ada", "spark-a:/etc/spark-client")
    try:
        lab.on_host("spark-a", INSTALL)
        until(lambda: status("ada", finished).get("driverState") == "FINISHED", "the proxy to report the driver's state")
        for account in ("root", "nobody"):
            assert f"--allow-user {account}" in status(account, finished)["message"]
        assert "--allow-user nobody" in lab.on_host("spark-a", "journalctl --sync; journalctl -u sparkd-proxy")

        output = lab.on_host("spark-a", f"runuser -u ada -- bash -lc {shlex.quote('cd; ' + SUBMIT)}")
        submitted = re.search(r"driver-\d+-\d+", output)
        assert submitted, output
        assert lab.client.driver(submitted[0])["submitted_by"] == "ada"
        until(lambda: status("ada", submitted[0]).get("driverState") == "ERROR", "the proxy to report the missing jar")
    finally:
        lab.on_host("spark-a", REMOVE)
