"""Code shared by all web UI pages: templates, response headers, static files and handler helpers.

Pages have no inline scripts or styles, because the content security policy allows only the daemon's own files. Links are relative, so a
proxy can add a path prefix.
"""

from __future__ import annotations

import asyncio
import functools
import hashlib
import socket
from collections.abc import Mapping
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import parse_qs

from aiohttp import web

from ... import __version__
from ...core.driver_causes import format_exit_code
from ...core.submitter import parse_submitter_name
from ...settings import WebSettings
from ...util.clock import unix_time_ms
from ..responses import BadBody, read_body
from ..steps import Budget, Steps, map_in_steps, run_to_completion
from . import formatting as ui_format

if TYPE_CHECKING:
    from jinja2 import Environment

HERE = Path(__file__).parent

#: Maximum size of a form body in bytes.
FORM_BYTES = 16 * 1024

TYPES: Mapping[str, str] = {".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}


class Assets:
    """The static files, loaded once. Their URLs include a content hash, so browsers can cache them indefinitely."""

    def __init__(self, directory: Path = HERE / "static") -> None:
        self.files = {path.name: (path.read_bytes(), TYPES[path.suffix]) for path in sorted(directory.iterdir()) if path.suffix in TYPES}
        self.mark = hashlib.sha256(b"".join(body for body, _ in self.files.values())).hexdigest()[:12]

    def static_file_url(self, root: str, name: str) -> str:
        """Return a static file's URL. `root` is the relative path from the current page to the UI root."""
        return f"{root}static/{name}?v={self.mark}"


def add_static_route(app: web.Application) -> Assets:
    """Add the /static/NAME route and return the assets that it serves."""
    assets = Assets()

    async def serve_static_file(request: web.Request) -> web.Response:
        found = assets.files.get(request.match_info["name"])
        if found is None:
            return web.Response(status=404, text="File not found.", headers={"X-Content-Type-Options": "nosniff"})
        same = request.query.get("v") == assets.mark
        return web.Response(
            body=found[0],
            content_type=found[1],
            charset="utf-8",
            headers={"X-Content-Type-Options": "nosniff", "Cache-Control": "public, max-age=31536000, immutable" if same else "no-cache"},
        )

    app.router.add_get("/static/{name}", serve_static_file)
    return assets


class Pages:
    """Renders templates into HTML responses with security headers. Each application has one instance."""

    def __init__(self, settings: WebSettings, assets: Assets) -> None:
        self.settings = settings
        self.assets = assets
        self._loaded = False
        self._loading = asyncio.Lock()

    async def load_templates(self) -> None:
        """Import Jinja and compile the templates in a thread, once. On the event loop, this work would block other tasks for 200 ms."""
        async with self._loading:
            if not self._loaded:
                await asyncio.to_thread(self._compile_templates)
                self._loaded = True

    def _compile_templates(self) -> None:
        for name in self.jinja_environment.list_templates():
            self.jinja_environment.get_template(name)

    @cached_property
    def jinja_environment(self) -> Environment:
        """The Jinja environment. It is created on first use, because creating it at startup would slow the daemon's start by 5%."""
        import jinja2

        environment = jinja2.Environment(
            loader=jinja2.FileSystemLoader(HERE / "templates"),
            autoescape=True,
            finalize=ui_format.neutralize_bidi_controls,
            undefined=jinja2.StrictUndefined,
            auto_reload=False,
            trim_blocks=True,
            lstrip_blocks=True,
        )
        environment.filters |= {
            "tone": ui_format.state_css_class,
            "span": ui_format.format_duration,
            "exact": ui_format.format_utc_time,
            "iso": ui_format.format_iso_time,
            "memory": ui_format.format_mebibytes,
            "size": ui_format.format_bytes,
            "safe_url": ui_format.safe_url,
            "shorten": ui_format.truncate_with_ellipsis,
            "weekday": ui_format.format_weekday,
            "split_options": ui_format.split_around_cli_options,
            "elide": ui_format.elide_middle,
            "minute": ui_format.format_time_to_minute,
            "sentence": ui_format.format_as_sentence,
            "exit_words": format_exit_code,
            "user_of": parse_submitter_name,
        }
        environment.globals.update(
            percent=ui_format.clamped_percent,
            ago=ui_format.format_time_ago,
            product=f"sparkd {__version__}",
            asset=self.assets.static_file_url,
            assets_mark=self.assets.mark,
        )
        return environment

    def render_template(
        self, request: web.Request, template: str, values: Mapping[str, Any], status: int = 200, origins: tuple[str, ...] = ()
    ) -> web.Response:
        """Render a template as a response. `origins` lists the other masters that the page's script may connect to."""
        return run_to_completion(self.render_template_steps(request, template, values, status, origins))

    def render_template_steps(
        self, request: web.Request, template: str, values: Mapping[str, Any], status: int = 200, origins: tuple[str, ...] = ()
    ) -> Steps[web.Response]:
        """Render a template as a response, yielding periodically so that a large page does not block the event loop."""
        depth = request.path.count("/") - 1
        pieces = self.jinja_environment.get_template(template).generate(
            {
                "root": "../" * depth or "./",
                "path": request.path,
                "query_string": request.query_string,
                "query": request.query,
                "is_form_response": request.method == "POST",
                "now_ms": unix_time_ms(),
                "settings": self.settings,
                "title": self.settings.title,
                **values,
            }
        )
        body = "".join((yield from map_in_steps(pieces, str, lambda piece: 3 + len(piece) // 10, Budget())))
        policy = (
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; base-uri 'none'; form-action 'self'; "
            "frame-ancestors 'none'; connect-src " + " ".join(("'self'", *origins))
        )
        return web.Response(
            body=body.encode("utf-8", "replace"),
            status=status,
            content_type="text/html",
            charset="utf-8",
            headers={
                "Content-Security-Policy": policy,
                "X-Content-Type-Options": "nosniff",
                "X-Frame-Options": "DENY",
                "Referrer-Policy": "same-origin",
                "Cache-Control": "no-store",
            },
        )


def resolve_own_host_names() -> frozenset[str]:
    """Return this host's name and its aliases from DNS or /etc/hosts. This can block for seconds if DNS is unreachable."""
    name = socket.gethostname()
    try:
        return _resolve_host_aliases(name)
    except OSError:  # Failures are not cached, so the next call retries the lookup.
        return frozenset((name,))


@functools.cache
def _resolve_host_aliases(name: str) -> frozenset[str]:
    full, others, _ = socket.gethostbyaddr(name)
    return frozenset((name, full, *others))


def parse_int_or_default(text: str | None, otherwise: int) -> int:
    """Parse a non-negative integer from a query parameter, or return `otherwise` if it is missing or invalid."""
    return int(text) if text is not None and text.isascii() and text.isdigit() and len(text) < 19 else otherwise


def plain_text_response(status: int, text: str) -> web.Response:
    """Return a one-line plain text response."""
    return web.Response(status=status, text=text + "\n", headers={"X-Content-Type-Options": "nosniff", "Cache-Control": "no-store"})


async def redirect_to_trailing_slash(request: web.Request) -> web.StreamResponse:
    """Redirect to the same path with a trailing slash, which relative links require."""
    name = request.path.rsplit("/", 1)[-1]
    raise web.HTTPFound(f"{name}/" + (f"?{request.query_string}" if request.query_string else ""))


async def read_form(request: web.Request) -> dict[str, list[str]]:
    """Return the fields of a URL-encoded form. Raises web.HTTPException if the body is too large, too slow or malformed."""
    try:
        body = await read_body(request, FORM_BYTES, setting="")
        return parse_qs(body.decode(), max_num_fields=200)
    except BadBody as error:
        raise web.HTTPBadRequest(text=f"{error}\n") from None
    except ValueError:
        raise web.HTTPBadRequest(text="The form data is malformed.\n") from None
