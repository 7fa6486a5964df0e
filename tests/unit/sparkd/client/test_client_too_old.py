"""The client has one error for a cluster that is too old for a request."""

import pytest

from sparkd.client import rest
from sparkd.client.rest import Answer, Client, Refused

TOO_OLD = "m:6066 does not support this request, so the cluster is too old for this client"
UNKNOWN = {"error": "Unknown endpoint or method. Try GET /sparkd/v1/state, or see docs/reference/rest-api.md."}


def rejection(monkeypatch, responses):
    """Return the error of GET /new on a master that has these responses, by path."""
    monkeypatch.setattr(rest, "request", lambda address, method, path, *_: responses[path.removeprefix(rest.PREFIX)])
    with pytest.raises(Refused) as raised:
        Client([("m", 6066)]).call("GET", "/new")
    return raised.value


@pytest.mark.parametrize("status", [404, 405])
def test_an_unknown_route_means_that_the_cluster_is_too_old(monkeypatch, status):
    error = rejection(monkeypatch, {"/new": Answer(status, UNKNOWN)})
    assert TOO_OLD in str(error) and error.status == status


def test_an_unknown_id_keeps_its_error(monkeypatch):
    assert str(rejection(monkeypatch, {"/new": Answer(404, {"error": "No such driver."})})) == "No such driver."
