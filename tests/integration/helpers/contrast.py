"""Finds the text on a page that is hard to read."""

from playwright.sync_api import Page

#: A script that lists text whose contrast with its background is below 4.5 (WCAG 2.1, 1.4.3), as "text: ratio".
CONTRAST = """() => {
  const canvas = document.createElement("canvas").getContext("2d", { willReadFrequently: true });
  const parse = (text) => {
    canvas.clearRect(0, 0, 1, 1);
    canvas.fillStyle = text;
    canvas.fillRect(0, 0, 1, 1);
    const data = canvas.getImageData(0, 0, 1, 1).data;
    return [...data].map((value) => value / 255);
  };
  const luminance = ([r, g, b]) => [[r, .2126], [g, .7152], [b, .0722]]
    .reduce((sum, [v, weight]) => sum + weight * (v <= .03928 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4), 0);
  const found = [];
  for (const element of document.querySelectorAll("body *")) {
    const words = [...element.childNodes].filter((node) => node.nodeType === 3).map((node) => node.nodeValue.trim()).join(" ");
    if (!words.trim() || !element.checkVisibility()) continue;
    let behind = element;
    while (behind && parse(getComputedStyle(behind).backgroundColor)[3] < 1) behind = behind.parentElement;
    const colours = [getComputedStyle(element).color, getComputedStyle(behind || document.body).backgroundColor];
    const two = colours.map((colour) => luminance(parse(colour)));
    const ratio = (Math.max(...two) + .05) / (Math.min(...two) + .05);
    if (ratio < 4.5) found.push(`${words}: ${ratio.toFixed(2)}`);
  }
  return found;
}"""


def low_contrast_text(page: Page) -> list[str]:
    # After a click, Playwright can find the new page's text before the stylesheet has loaded.
    page.wait_for_load_state("load")
    return page.evaluate(CONTRAST)
