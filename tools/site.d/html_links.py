"""Checks the links of a built site. Links to other hosts are not followed."""
from html.parser import HTMLParser
from urllib.parse import unquote, urlsplit


class Page(HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.anchors, self.links = set(), set()
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag, attrs):
        for name, value in attrs:
            if name == "id" or (tag, name) == ("a", "name"):
                self.anchors.add(value)
            elif name in ("href", "src"):
                self.links.add((tag, value))


def problems(site):
    """Returns a line for each broken link, and for each resource from another host."""
    # 404.html has absolute links, because a server returns it for any path.
    pages = {path: Page(path) for path in site.rglob("*.html") if path.name != "404.html"}
    found = []
    for path, page in sorted(pages.items()):
        for tag, link in sorted(page.links):
            url = urlsplit(link)
            if url.scheme or url.netloc:
                if url.netloc and tag != "a":
                    found.append(f"{path}: loads {link} from another host")
                continue
            target = (path.parent / unquote(url.path)).resolve() if url.path else path
            if not target.exists():
                found.append(f"{path}: broken link: {link}")
            elif url.fragment and target in pages:
                if unquote(url.fragment) not in pages[target].anchors:
                    found.append(f"{path}: broken link: {link}: no such anchor")
    return found
