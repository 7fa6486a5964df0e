/* Keeps a page up to date: listens for changes on /live, fetches the page again, and patches the DOM. Shows a notice after a failover.
   Without this script, every page still works as a static snapshot. */
"use strict";
(() => {
  const body = document.body;
  const root = body.dataset.root;
  const first = { assets: body.dataset.assets, peers: body.dataset.peers };
  const $ = (id) => document.getElementById(id);
  let skew = Number(body.dataset.now) - Date.now();
  let source = null;
  let silenceTimer = 0;          // Fires when no event has arrived for 10 s.
  let pollTimer = 0;         // Polls the other masters while this daemon is unreachable.
  let fetching = false;
  let again = false;
  let ledHere = body.dataset.status === "ALIVE";
  // The origins of the other masters, which the page queries for the new leader if this master dies.
  const peers = new Set(first.peers ? first.peers.split(" ") : []);

  /* Relative times and durations */
  const units = [[86400, "d", 3600, "h"], [3600, "h", 60, "min"], [60, "min", 1, "s"]];
  function ago(ms) {
    const s = Math.floor(Math.max(0, Date.now() + skew - ms) / 1000);
    if (s < 2) return "now";
    for (const [size, name] of units) if (s >= size) return `${Math.floor(s / size)} ${name} ago`;
    return `${s} s ago`;
  }
  function lasted(ms) {
    const s = Math.floor(Math.max(0, Date.now() + skew - ms) / 1000);
    for (const [size, name, low, lowName] of units) {
      if (s >= size) {
        const rest = Math.floor((s % size) / low);
        return `${Math.floor(s / size)} ${name}` + (rest ? ` ${rest} ${lowName}` : "");
      }
    }
    return `${s} s`;
  }
  function put(element, text) {
    if (element.textContent !== text) element.textContent = text;
  }
  function times() {
    for (const element of document.querySelectorAll("time[data-ms]")) put(element, ago(Number(element.dataset.ms)));
    for (const element of document.querySelectorAll("time[data-since]")) put(element, lasted(Number(element.dataset.since)));
  }

  /* Patch the DOM in place to match the new page, so that focus, selection and scroll position are preserved. */
  const nameOf = (node) => (node.nodeType === 1 ? node.dataset.key || node.id || "" : "");
  function alike(a, b) {
    return a.nodeType === b.nodeType && a.nodeName === b.nodeName && nameOf(a) === nameOf(b);
  }
  function morph(old, fresh) {
    if (old.nodeType !== 1) {
      if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
      return;
    }
    if (old.id === "filters") return; // The form depends only on the URL and on what the user has entered.
    if (old.nodeName === "DETAILS") fresh.open = old.open;
    for (const { name } of [...old.attributes]) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
    for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
    if (old === document.activeElement && old.nodeName === "INPUT") return;
    const named = new Map();
    for (const child of old.childNodes) if (nameOf(child)) named.set(nameOf(child), child);
    let at = old.firstChild;
    for (const child of [...fresh.childNodes]) {
      const same = nameOf(child) && named.get(nameOf(child));
      if (same && alike(same, child)) {
        if (same !== at) old.insertBefore(same, at);
        else at = at.nextSibling;
        morph(same, child);
      } else if (at && alike(at, child) && !nameOf(at)) {
        const next = at.nextSibling;
        morph(at, child);
        at = next;
      } else {
        old.insertBefore(document.importNode(child, true), at);
      }
    }
    while (at) {
      const next = at.nextSibling;
      at.remove();
      at = next;
    }
  }

  /* Scroll a log to its end once, when it first appears. */
  const scrolled = new WeakSet();
  function showLogs() {
    for (const log of document.querySelectorAll("[data-at-end]")) {
      if (!scrolled.has(log)) log.scrollTop = log.scrollHeight;
      scrolled.add(log);
    }
  }

  /* Progress, memory and heartbeat times change without a server event. The interval is shortest while the leader waits for a log or
     for a driver's first response. */
  let refreshTimer = 0;
  function scheduleRefresh() {
    let seconds = document.querySelector("[data-progress]") ? 5 : 20;
    if (document.querySelector("[data-pending]")) seconds = 1.2;
    clearTimeout(refreshTimer);
    refreshTimer = setTimeout(() => (document.hidden ? scheduleRefresh() : refresh()), seconds * 1000);
  }

  /* A reload would cancel a navigation in progress. A logout, for example, ends the session before its response arrives. */
  let leftAt = 0;
  window.addEventListener("beforeunload", () => { leftAt = Date.now(); });
  function reload() {
    if (Date.now() - leftAt > 10000) location.reload();
  }

  /* Filters that have not been applied yet would be lost in a reload, or with the form when the master stops being the leader. */
  let edited = false;
  document.addEventListener("input", (event) => { edited ||= event.target.closest("#filters") !== null; });

  async function refresh() {
    if ("formResponse" in body.dataset) return; // A form's address accepts only POST, so its error page would replace the form's result.
    if (fetching) { again = true; return; }
    fetching = true;
    try {
      const answer = await fetch(location.href.split("#")[0], { cache: "no-store" });
      if (answer.status === 401) { reload(); return; } // The session has ended, and the reload leads to the login page.
      const text = await answer.text();
      const page = new DOMParser().parseFromString(text, "text/html");
      const fresh = page.body.dataset;
      if (!fresh.kind) return;
      // Reload the whole page if the static files changed or a new master has appeared. The page's content security policy lists the
      // masters that this script may query, and only a reload updates that policy.
      if (fresh.assets !== first.assets || fresh.peers.split(" ").some((peer) => peer && !peers.has(peer))) {
        if (!edited && !document.querySelector("dialog[open]")) { reload(); return; }
      }
      skew = Number(fresh.now) - Date.now();
      document.title = page.title;
      for (const name of ["version", "status", "masters", "now"]) body.dataset[name] = fresh[name];
      if (!$("log") && (!edited || page.getElementById("filters"))) morph($("main"), page.getElementById("main"));
      morph(document.querySelector("header"), page.querySelector("header"));
      times();
      showLogs();
    } catch {
      lost();
    } finally {
      fetching = false;
      scheduleRefresh();
      if (again) { again = false; setTimeout(refresh, 500); }
    }
  }

  /* "#follow" carries the choice to follow the leader to the next master. Its other pages read the choice from the tab's storage. */
  function stored(use) {
    try { return use(); } catch { return null; } // A browser's settings can forbid storage.
  }
  function rememberFollowing() {
    if (location.hash === "#follow") stored(() => sessionStorage.setItem("follow", "true"));
    if (!following() || $("stop-following")) return;
    const stop = document.createElement("button");
    stop.id = "stop-following";
    stop.textContent = "Stop following the leader";
    stop.addEventListener("click", () => {
      stored(() => sessionStorage.removeItem("follow"));
      if (location.hash === "#follow") history.replaceState(null, "", location.pathname + location.search);
      stop.remove();
    });
    $("live").after(stop);
  }

  /* Connection status and failover notice */
  const following = () => location.hash === "#follow" || stored(() => sessionStorage.getItem("follow")) === "true";
  function notice(text, leader) {
    const box = $("notice");
    const key = text + (leader ? leader.web_ui : "");
    if (box.dataset.key === key) return;
    box.dataset.key = key;
    box.replaceChildren();
    box.hidden = !text;
    if (!text) return;
    box.append(text);
    if (!leader || "behindProxy" in body.dataset) return;  // A single sign-on proxy connects the page to the next leader.
    const target = leader.web_ui + body.dataset.here;
    if (following()) { location.assign(target + "#follow"); return; }
    const link = document.createElement("a");
    link.href = target;
    link.id = "to-leader";
    link.textContent = `Go to the leader, ${leader.name}`;
    const label = document.createElement("label");
    const box2 = document.createElement("input");
    box2.type = "checkbox";
    box2.id = "follow-leader";
    box2.addEventListener("change", () => { location.assign(target + "#follow"); });
    label.append(box2, " and always follow the leader");
    box.append(" ", link, label);
  }
  function mark(live) {
    const element = $("live");
    element.className = live ? "on" : "off";
    put(element, live ? "live" : "not live");
  }
  function onEvent(update) {
    clearTimeout(silenceTimer);
    clearInterval(pollTimer);
    pollTimer = 0;
    silenceTimer = setTimeout(() => { if (source) source.close(); source = null; lost(); }, 10000);
    mark(true);
    if (body.dataset.kind === "master") {
      const leads = update.status === "ALIVE" || update.status === "RECOVERING";
      if (leads) { ledHere = true; notice(""); }
      else if (update.leader && update.leader.web_ui && (ledHere || following())) {
        notice(ledHere ? "This master is no longer the leader." : "This master is a standby.", update.leader);
      } else if (ledHere) notice("This master is no longer the leader. The next leader is not known yet.");
    } else notice("");
    const shown = body.dataset;
    const changed = String(update.version) !== shown.version && !$("log"); // A refresh would read the log again, but not show it.
    if (changed || update.status !== shown.status || update.masters !== shown.masters) refresh();
  }

  /* While the daemon is unreachable, keep reconnecting and query the other masters for the leader. */
  function lost() {
    mark(false);
    if (pollTimer || document.hidden) return;
    const who = body.dataset.kind === "master" ? "This master" : "This worker";
    const since = Date.now();
    const ask = async () => {
      if (!source || source.readyState === EventSource.CLOSED) listen();
      if (Date.now() - since < 900) return;
      let leader = null;
      await Promise.all([...peers].map(async (peer) => {
        try {
          const answer = await fetch(peer + "/live/leader", { signal: AbortSignal.timeout(1500), credentials: "omit", cache: "no-store" });
          const update = await answer.json();
          if (update.status === "ALIVE") leader = { name: update.name, web_ui: peer };
        } catch { /* Ignore masters that are also unreachable. */ }
      }));
      if (!pollTimer) return;
      notice(`${who} is not responding. The page shows its last known state.`, leader);
    };
    pollTimer = setInterval(ask, 1000);
  }

  function listen() {
    if (source) source.close();
    source = new EventSource(`${root}live?since=${body.dataset.version}`);
    source.onmessage = (event) => onEvent(JSON.parse(event.data));
    source.onopen = () => mark(true);
    source.onerror = () => { if (source.readyState === EventSource.CLOSED) refresh(); lost(); };
  }

  /* Browsers allow only six connections per server, so a background tab closes its event stream. */
  document.addEventListener("visibilitychange", () => {
    if (document.hidden) {
      if (source) source.close();
      source = null;
      clearTimeout(silenceTimer);
      clearInterval(pollTimer);
      pollTimer = 0;
    } else {
      listen();
      refresh();
    }
  });

  /* Kill and the actions of a schedule ask for confirmation. */
  document.addEventListener("submit", (event) => {
    const form = event.target;
    if (!form.dataset.ask) return;
    event.preventDefault();
    const dialog = document.createElement("dialog");
    const ask = document.createElement("p");
    ask.textContent = form.dataset.ask;
    const name = document.createElement("strong");
    name.textContent = form.dataset.name || "";
    const what = document.createElement("code");
    what.textContent = form.dataset.say;
    const effect = document.createElement("span");
    effect.textContent = form.dataset.effect || "";
    const row = document.createElement("div");
    const no = document.createElement("button");
    no.textContent = "Cancel";
    const yes = document.createElement("button");
    yes.textContent = form.dataset.do || "Kill";
    yes.className = form.querySelector("button").className;
    yes.id = "kill-yes";
    row.append(no, yes);
    dialog.append(ask, name, what, effect, row);
    dialog.setAttribute("aria-label", form.dataset.ask);
    no.addEventListener("click", () => dialog.close());
    yes.addEventListener("click", () => { yes.disabled = true; body.append(form); form.hidden = true; form.submit(); });
    dialog.addEventListener("close", () => dialog.remove());
    body.append(dialog);
    dialog.showModal();
    no.focus();
  });

  /* The Follow checkbox appends new log output once per second, until the process has ended. */
  const FOLLOWED_BYTES = 2e6; // Older output is removed from the page.
  const decoder = new TextDecoder();
  const followed = []; // The appended text nodes, each with the offset of its end.
  let followTimer = 0;
  let reading = false;
  function size(bytes) {
    const names = ["B", "KiB", "MiB", "GiB", "TiB"];
    let unit = 0;
    for (; bytes >= 1024 && unit < names.length - 1; unit++) bytes /= 1024;
    return `${Number(bytes.toFixed(1))} ${names[unit]}`;
  }
  function appendOutput(range, bytes, begin, end) {
    const log = $("log");
    const missing = begin - Number(range.end);
    if (!followed.length && log.firstChild) followed.push([log.firstChild, Number(range.end)]);
    // eslint-disable-next-line no-control-regex
    const text = decoder.decode(bytes, { stream: true }).replace(/\x1b\[[0-9;?]*[ -/]*[@-~]/g, "");
    const gap = missing > 0 ? `\n[sparkd: ${size(missing)} of the log are missing here.]\n` : "";
    followed.push([log.appendChild(new Text(gap + text)), end]);
    while (end - followed[0][1] > FOLLOWED_BYTES) {
      const [node, nodeEnd] = followed.shift();
      node.remove();
      range.begin = nodeEnd;
    }
    range.end = end;
    $("log-empty")?.remove();
    log.hidden = false;
    log.scrollTop = log.scrollHeight;
  }
  function finishFollowing(box, nextAttempt) {
    box.closest("label").remove();
    put($("log-status"), "The process has ended.");
    if (!nextAttempt) return;
    const query = new URL(box.dataset.from, location.href).searchParams;
    query.set("attempt", nextAttempt);
    const link = document.createElement("a");
    link.href = `?${query}`;
    link.textContent = `Open attempt ${nextAttempt}`;
    $("log-status").append(" ", link);
  }
  async function followLog() {
    const box = $("follow");
    if (reading || !box?.checked) return;
    clearTimeout(followTimer);
    reading = true;
    let delay = 1000;
    try {
      const range = box.dataset;
      const answer = await fetch(`${range.from}&offset=${range.end}&byteLength=1048576`, { cache: "no-store" });
      if (answer.ok) {
        const [begin, end, total] = ["Begin", "End", "Total"].map((name) => Number(answer.headers.get(`X-Log-${name}`)));
        if (end > begin) appendOutput(range, await answer.arrayBuffer(), begin, end);
        if (total) put($("log-range"), `${size(Number(range.begin))} – ${size(end)} of ${size(total)}`);
        const ended = end === total && answer.headers.get("X-Log-Ended") === "true";
        const next = answer.headers.get("X-Log-Next-Attempt");
        if (ended && next === "queued") put($("log-status"), "The process has ended. The next attempt is queued.");
        else if (ended) finishFollowing(box, next);
        else put($("log-status"), "");
        if (end < total) delay = 100;
      } else put($("log-status"), await answer.text());
    } catch {
      put($("log-status"), "The log cannot be updated. Retrying.");
    }
    reading = false;
    followTimer = setTimeout(followLog, delay);
  }
  document.addEventListener("change", (event) => {
    if (event.target.id !== "follow" || !event.target.checked) return;
    $("log").scrollTop = $("log").scrollHeight;
    followLog();
  });

  rememberFollowing();
  window.addEventListener("hashchange", rememberFollowing);
  times();
  showLogs();
  setInterval(times, 1000);
  scheduleRefresh();
  if (!document.hidden) listen();
})();
