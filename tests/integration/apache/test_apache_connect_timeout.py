"""The Java agent of Apache's masters uses the ZooKeeper client's internals, so it is tested with each minor version of Spark."""

import socket
import subprocess

import pytest
from helper_files import HELPERS
from masters import AGENT_OPTION
from spark_programs import LINES, MARGIN_S, home_of
from spark_runtimes import jdk_program

PROGRAM = HELPERS / "OpensSession.java"


@pytest.fixture
def dead_server():
    """An address that drops connection attempts as a dead host does, because its backlog is full."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as listener, socket.create_connection(listener.getsockname()):
        yield f"127.0.0.1:{listener.getsockname()[1]}"


def open_session(version, servers, *options):
    """Return the output of a client that has the agent and the ZooKeeper jars of a Spark version."""
    home = home_of(version)
    command = [jdk_program(home, "java"), AGENT_OPTION, "-Dorg.apache.logging.log4j.level=INFO", *options]
    command += ["-cp", f"{home}/jars/*", PROGRAM, servers]
    result = subprocess.run(command, capture_output=True, text=True, timeout=MARGIN_S, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.mark.parametrize("version", LINES)
def test_a_new_session_skips_a_dead_host(zookeeper, dead_server, version):
    output = open_session(version, f"{dead_server},{zookeeper.connect}")
    assert f"{dead_server} did not accept a connection within 1500 ms" in output
    assert "children: [zookeeper]" in output


def test_the_users_client_socket_takes_precedence(zookeeper):
    netty = "org.apache.zookeeper.ClientCnxnSocketNetty"
    assert f"socket: {netty}" in open_session("4.3", zookeeper.connect, f"-Dzookeeper.clientCnxnSocket={netty}")
