"""Render reports as JUnit XML, with a test suite per drill and a test case per check. No I/O."""

import re
from collections.abc import Mapping, Sequence
from typing import Any
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from . import document as reports

#: Characters that XML 1.0 forbids, even when escaped.
_NO_XML = re.compile("[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


def render_junit_xml(documents: Sequence[Mapping[str, Any]]) -> str:
    """Return the contents of junit.xml for the reports."""
    root = Element("testsuites", {"name": "drills"})
    totals = {"tests": 0, "failures": 0, "errors": 0, "skipped": 0}
    for report in documents:
        counts = _fill_test_suite(SubElement(root, "testsuite"), report)
        totals = {name: totals[name] + counts[name] for name in totals}
    root.attrib.update({name: str(count) for name, count in totals.items()})
    indent(root)
    return '<?xml version="1.0" encoding="UTF-8"?>\n' + tostring(root, encoding="unicode") + "\n"


def _fill_test_suite(element: Element, report: Mapping[str, Any]) -> dict[str, int]:
    place = ".".join(
        _replace_invalid_xml_chars(part).replace(".", "_") for part in (report["daemons"], report["deployment"], report["drill"]) if part
    )
    stopped = report["verdict"] in (reports.ABORTED, reports.REFUSED)
    checks = [] if stopped else report["checks"]
    properties = SubElement(element, "properties")
    for name, value in {"cluster": report["cluster"], "title": report["title"], **report["versions"]}.items():
        SubElement(properties, "property", {"name": _replace_invalid_xml_chars(name), "value": _replace_invalid_xml_chars(value)})
    failures = skipped = 0
    for check in checks:
        case = SubElement(element, "testcase", {"classname": f"drills.{place}", "name": _replace_invalid_xml_chars(check["text"])})
        if check["unit"] == "s" and isinstance(check["value"], int | float):
            case.set("time", f"{check['value']:.3f}")
        if not check["ok"] and check.get("allowed"):
            skipped += 1
            SubElement(case, "skipped", {"message": _replace_invalid_xml_chars(f"allowed: {check['why']}")})
        elif not check["ok"]:
            failures += 1
            SubElement(
                case, "failure", {"message": _replace_invalid_xml_chars(check["why"]), "type": _replace_invalid_xml_chars(check["name"])}
            )
    if stopped or not checks:
        case = SubElement(element, "testcase", {"classname": f"drills.{place}", "name": "drill completes"})
        why = report["aborted_because"] or "no checks were evaluated"
        SubElement(case, "error", {"message": _replace_invalid_xml_chars(why), "type": _replace_invalid_xml_chars(report["verdict"])})
    counts = {"tests": len(checks) or 1, "failures": failures, "errors": 0 if checks else 1, "skipped": skipped}
    element.attrib.update(
        {"name": place, "timestamp": _replace_invalid_xml_chars(report["time"]), **{name: str(count) for name, count in counts.items()}}
    )
    return counts


def _replace_invalid_xml_chars(value: Any) -> str:
    return _NO_XML.sub("\N{REPLACEMENT CHARACTER}", str(value))
