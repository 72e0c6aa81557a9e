#!/usr/bin/env python3
"""Rewrites the links from the pages of a release archive to files of the repository that the archive lacks.

    scripts/release/relink.py FOLDER URL

FOLDER holds the archive's files. URL is the address below which the release's source can be read. If it is empty, the path of
the file takes the place of each such link.
"""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "check"))

from references import exists, links, pages_in, tracked_files


def relinked(page, shipped, tracked, url):
    """Returns the new text of a page. A link that is dead in the repository too is left for references.py to report.

    >>> shipped = {"d/page": "[This](page), [the code](../src#top), [`src`](../src), [gone](gone)"}
    >>> relinked("d/page", shipped, ["d/page", "src/b.rs"], "https://example.org/v1")
    '[This](page), [the code](https://example.org/v1/src#top), [`src`](https://example.org/v1/src), [gone](gone)'
    >>> relinked("d/page", shipped, ["d/page", "src/b.rs"], "")
    '[This](page), the code (`src`), `src`, [gone](gone)'
    """
    text = shipped[page]
    for match, target, anchor in reversed(list(links(page, text))):
        if exists(target, shipped) or not exists(target, tracked):
            continue
        if url:
            address = f"{url}/{target}#{anchor}" if anchor else f"{url}/{target}"
            text = text[: match.start(1)] + address + text[match.end(1) :]
        elif match[0].startswith("]("):
            start = match.string.rindex("[", 0, match.start())
            label = text[start + 1 : match.start()]
            plain = f"`{target}`" if label.strip("`") == target else f"{label} (`{target}`)"
            text = text[:start] + plain + text[text.index(")", match.end()) + 1 :]
    return text


def main(folder, url):
    shipped = pages_in(Path(folder))
    tracked = tracked_files()
    for page, text in shipped.items():
        new = relinked(page, shipped, tracked, url)
        if new != text:
            Path(folder, page).write_text(new, "utf-8")


if __name__ == "__main__":
    main(*sys.argv[1:])
