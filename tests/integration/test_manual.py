"""Tests that a broken link fails the build of the manual, and tests the built site in Chromium."""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import Browser, Page, expect, sync_playwright
from support import project

pytest.importorskip("sphinx", reason="no Sphinx: run scripts/bootstrap docs")
script = project.script("docs")
pytestmark = pytest.mark.filterwarnings("ignore:.*MystReferenceResolver.app")  # MyST uses an attribute that Sphinx 11 removes.

ARGUMENTS = "--no-sandbox --disable-gpu --disable-quic --disable-background-networking --disable-component-update --disable-sync"


def write_manual(root: Path, text: str) -> None:
    """Write a small repository whose page docs/guide.md contains the text."""
    (root / "docs").mkdir()
    (root / "docs/README.md").write_text("# Manual\n\n## Start\n\n[Guide](guide.md)\n")
    (root / "docs/guide.md").write_text(f"# Guide\n\n{text}\n")
    (root / "CHANGELOG.md").write_text("# Changelog\n\n## 0.1.0: `spark_home` isn't set\n")
    (root / "site.yml").write_text("---\n")


def test_links_can_leave_the_docs_directory(tmp_path: Path) -> None:
    write_manual(tmp_path, "[a](../CHANGELOG.md#010-spark_home-isnt-set) [b](../site.yml) --follow")
    assert script.main([], tmp_path) == 0
    guide = (tmp_path / ".cache/site/docs/guide.html").read_text()
    assert 'href="../site.yml.html"' in guide
    assert "--follow" in guide
    assert 'id="010-spark_home-isnt-set"' in (tmp_path / ".cache/site/CHANGELOG.html").read_text()


@pytest.mark.parametrize(
    "link",
    [
        "[a](missing.md)",
        "[a](#missing)",
        "[a](README.md#missing)",
        "[a](../CHANGELOG.md#missing)",
        "[a](../missing.yml)",
        "![a](missing.svg)",
        "![a](http://127.0.0.1/missing.svg)",
    ],
)
def test_a_broken_link_fails_the_build(tmp_path: Path, capsys: pytest.CaptureFixture[str], link: str) -> None:
    write_manual(tmp_path, link)
    assert script.main([], tmp_path) == 1
    assert re.match(r"docs/guide.md:.*missing", capsys.readouterr().err)


def test_a_page_outside_the_navigation_fails_the_build(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write_manual(tmp_path, "")
    (tmp_path / "docs/unlisted.md").write_text("# Unlisted\n")
    assert script.main([], tmp_path) == 1
    assert "docs/unlisted.md" in capsys.readouterr().err


@pytest.fixture(scope="module")
def site_directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("site")
    assert script.build_site(project.ROOT, directory) == []
    return directory


@pytest.fixture
def site(site_directory: Path) -> str:
    """The URL of the project's manual."""
    return site_directory.as_uri()


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    chromium = os.environ.get("CHROMIUM") or shutil.which("chromium")
    if chromium is None:
        pytest.skip("no Chromium: apt-get install chromium, or set CHROMIUM to one")
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=chromium, args=ARGUMENTS.split())


@pytest.fixture
def page(browser: Browser, site: str) -> Iterator[Page]:
    """An offline tab. A script error, a missing file or a request outside the site fails the test."""
    tab = browser.new_page(offline=True)
    requests, messages, errors = [], [], []
    tab.on("request", lambda request: requests.append(request.url))
    tab.on("console", lambda message: messages.append(message))
    tab.on("pageerror", lambda error: errors.append(error))
    yield tab
    tab.close()
    assert [url for url in requests if not url.startswith(site)] == []
    assert [message.text for message in messages if message.type == "error"] == []
    assert errors == []


@pytest.mark.slow
def test_the_navigation_leads_to_a_page_and_on_to_a_source_file(page: Page, site: str) -> None:
    page.goto(f"{site}/index.html")
    page.locator(".sidebar-tree").get_by_role("link", name="How the roles work").click()
    page.get_by_role("link", name="zoo.cfg.j2").click()
    page.wait_for_url("**/zoo.cfg.j2.html")
    expect(page.locator("article pre")).to_contain_text("maxClientCnxns")
    sections = ["Start", "Install", "Run jobs", "Configure", "Secure", "Operate", "Reference", "Contribute"]
    expect(page.locator(".sidebar-tree .caption")).to_have_text(sections)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("query", "result"),
    [("out of memory", "debug"), ("spark_worker_memory", "variables"), ("--retries", "commands"), ("--grace-period", "commands")],
)
def test_search_finds_the_page(page: Page, site: str, query: str, result: str) -> None:
    page.goto(f"{site}/docs/README.html")
    page.get_by_placeholder("Search").fill(query)
    page.keyboard.press("Enter")
    page.locator(f"#search-results a[href*='/{result}.html']").first.click()
    page.wait_for_url(f"**/{result}.html*")


@pytest.mark.slow
@pytest.mark.parametrize("site", ["http://127.0.0.1"])
@pytest.mark.parametrize(
    ("query", "result", "excerpt"),
    [("leaked S3 key", "secrets", "Create a new key"), ("spark_worker_memory", "variables", "Memory that a worker offers")],
)
def test_search_shows_excerpts_over_http(page: Page, site: str, site_directory: Path, query: str, result: str, excerpt: str) -> None:
    # Chromium aborts real connections when a container changes the machine's network, so Playwright serves the files.
    page.route("**/*", lambda route: route.fulfill(path=f"{site_directory}{urlsplit(route.request.url).path}"))
    page.goto(f"{site}/search.html?q={query}")
    page.get_by_text("Search finished").wait_for()
    page.wait_for_function("!document.querySelector('#search-results li:not(:has(.context))')")
    first_result = page.locator("#search-results li").first
    assert f"/{result}.html#" in first_result.locator("a").get_attribute("href")
    expect(first_result.locator(".context")).to_contain_text(excerpt)


@pytest.mark.slow
def test_each_variable_and_each_role_has_the_same_anchor_as_on_github(page: Page, site: str) -> None:
    page.goto(f"{site}/docs/reference/variables.html")
    roles = page.locator(".toc-tree li li a").all_text_contents()
    assert {"cluster", "spark_connect"} <= set(roles) and "spark_version" not in roles
    names = sorted({*project.specified(), *roles} - {"The most important variables"})
    headings = page.evaluate(
        "names => names.map(name => document.getElementById(name)?.closest('section').querySelector('h2, h3').firstChild.textContent)",
        names,
    )
    assert headings == names


@pytest.mark.slow
@pytest.mark.parametrize("width", [375, 1400])
def test_a_link_to_a_variable_shows_its_description_and_its_default(page: Page, site: str, width: int) -> None:
    page.set_viewport_size({"width": width, "height": 800})
    page.emulate_media(reduced_motion="reduce")
    page.goto(f"{site}/docs/reference/variables.html#spark_session_timeout_ms")
    paragraphs = page.locator("#spark-session-timeout-ms > p")
    expect(paragraphs).to_contain_text(["ZooKeeper session timeout", "Default: 12000"])
    expect(paragraphs.last).to_be_in_viewport(timeout=30_000)
    assert paragraphs.first.bounding_box()["width"] == page.locator("article").bounding_box()["width"]


@pytest.mark.slow
def test_the_table_of_a_roles_variables_fits_a_laptop_without_scrolling(page: Page, site: str) -> None:
    page.set_viewport_size({"width": 1400, "height": 800})
    page.goto(f"{site}/roles/cluster/README.html")
    assert max(page.locator(".table-wrapper").evaluate_all("tables => tables.map(table => table.scrollWidth - table.clientWidth)")) == 0


@pytest.mark.slow
@pytest.mark.parametrize(("name", "diagrams"), [("architecture", 2), ("sparkd", 1), ("reference/variables", 0)])
def test_diagrams_and_wide_tables_fit_a_phone(page: Page, site: str, name: str, diagrams: int) -> None:
    page.set_viewport_size({"width": 375, "height": 700})
    page.goto(f"{site}/docs/{name}.html")
    assert page.locator("img[src$='.svg']").evaluate_all("images => images.filter(image => image.naturalWidth).length") == diagrams
    assert page.evaluate("document.documentElement.scrollWidth") <= 375
