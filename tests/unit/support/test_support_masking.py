"""Secrets in the texts of a support archive."""

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.support.masking import MAX_LINE_LENGTH, Masker, find_secrets_in_file


@pytest.mark.parametrize(
    ("known", "text"),
    [
        ("two hidden", "password=two hidden"),
        ('a"hidden', 'why="a\\"hidden"'),
        ("a/hidden", "GET /a%2Fhidden"),
        ("first line\nhidden line", "a hidden line"),
        ("hidden-at-the-limit", "x" * (MAX_LINE_LENGTH - 8) + "hidden-at-the-limit"),
        ("", '"java" "--db-password" "a hidden"'),
        ("", "jdbc:postgresql://etl:hidden@db/sales"),
        ("", "apiKey: hidden"),
        ("", "Authorization: Bearer hidden"),
        ("", 'Environment="TZ=UTC" "DB_PASSWORD=a hidden"'),
        ("", "java '-Ddb.password=a hidden'"),
        ("", """OPTS='-Ddb.password="a hidden"'"""),
        ("", "-----BEGIN PRIVATE KEY-----\nhidden\n-----END PRIVATE KEY-----"),
    ],
    ids=lambda value: value[-20:],
)
def test_a_secret_is_masked(known: str, text: str) -> None:
    masked = Masker([known]).mask_text(f"before\n{text}\nafter")
    assert "hidden" not in masked and masked.startswith("before\n") and masked.endswith("\nafter")


def test_a_short_secret_does_not_damage_other_words() -> None:
    assert Masker(["lead"]).mask_text("event=leader lead") == "event=leader ***"


def test_a_private_file_has_secrets_but_no_names_or_certificates() -> None:
    hashed, certificate = "$2b$" + "x" * 56, f"-----BEGIN CERTIFICATE-----\n{'A' * 64}\n-----END CERTIFICATE-----\n"
    assert find_secrets_in_file("users", f"admin:{hashed}:operator\nada:{hashed}:viewer\n", private=True) == {hashed}
    assert find_secrets_in_file("admin.password", "a b\n", private=True) == {"a b"}
    assert find_secrets_in_file("ca.pem", certificate, private=True) == set()
