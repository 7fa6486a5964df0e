"""A power cut leaves no incomplete entry in the client's cache."""

import os

from sparkd.client.projects.cache import Cache


def test_entries_are_flushed_before_they_get_their_names(tmp_path, monkeypatch):
    directory = tmp_path / "cache"
    directory.mkdir()
    cache = Cache(directory, tmp_path, platform=None)
    sizes_and_entries = []
    monkeypatch.setattr(os, "fsync", lambda descriptor: sizes_and_entries.append((os.fstat(descriptor).st_size, list(directory.iterdir()))))
    cache.store_entry(directory / "lock", "numpy")
    cache.store_archive("key", cache.write_temporary_file("packages.zip", "zip"))
    assert sizes_and_entries == [(5, []), (3, [directory / "lock"])]
