"""A screen reader for the process given as argument. It answers each line of JSON on stdin with one on stdout.

A request is the name of a method of `Reader`, followed by its arguments. The reader speaks AT-SPI directly,
because libatspi needs several round trips for each of some 300 widgets."""

import json
import sys
import time
from collections import defaultdict, namedtuple

from gi.repository import Gio, GLib

TIMEOUT_MS = 10_000
# GTK only lists a widget after it has been queried, so a new widget can replace a hidden one without the
# change being detected.
CHILDREN_AGE_SECONDS_MAX = 4
ROOT = "/org/a11y/atspi/accessible/root"
ACCESSIBLE = "org.a11y.atspi.Accessible"
TEXT = "org.a11y.atspi.Text"
# From AtspiRole, AtspiStateType and AtspiCoordType.
ROLES = {29: "label", 32: "list item", 43: "push button", 48: "scroll bar", 55: "table", 61: "text", 79: "entry"}
PRESSED = 1 << 20
IN_WINDOW = 1

Item = namedtuple("Item", "id application parent index child_count interfaces name role description states")


def call(bus, name, path, interface, method, signature="()", *arguments):
    arguments = GLib.Variant(signature, arguments) if arguments else None
    return bus.call_sync(name, path, interface, method, arguments, None, Gio.DBusCallFlags.NONE, TIMEOUT_MS, None)


class Reader:
    def __init__(self, pid):
        session = Gio.bus_get_sync(Gio.BusType.SESSION, None)
        address = call(session, "org.a11y.Bus", "/org/a11y/bus", "org.a11y.Bus", "GetAddress")[0]
        flags = Gio.DBusConnectionFlags.AUTHENTICATION_CLIENT | Gio.DBusConnectionFlags.MESSAGE_BUS_CONNECTION
        self.bus = Gio.DBusConnection.new_for_address_sync(address, flags, None, None)
        self.pid, self.name = pid, None
        self.unpacked, self.children, self.expiry = {}, {}, 0
        self.announced, self.focused = None, None

    def announcements(self):
        """Returns the new accessible names that have been announced since the first call. Like Orca, this
        only follows the widget that has last reported the focus, or the window once that becomes active."""
        def add(_bus, _sender, path, _interface, _signal, arguments):
            if arguments[0] in ("active", "focused") and arguments[1]:
                self.focused = path
            elif arguments[0] == "accessible-name" and self.focused in (None, path):
                self.announced.append({"role": "label", "name": "", "description": "", "text": arguments[3], "pressed": False})

        if self.announced is None:
            self.announced = []
            event = ("org.a11y.atspi.Event.Object", None, None, None)
            self.bus.signal_subscribe(self.name, *event, Gio.DBusSignalFlags.NONE, add)
        # The bus handles a connection's messages in order, so the subscription is in effect after this call.
        self.find_application()
        while GLib.MainContext.default().iteration(False):
            pass
        return self.announced

    def look(self, *measured):
        """Returns all widgets, with the areas of those whose name or role is given, or None if they
        cannot be read right now."""
        if time.monotonic() > self.expiry:
            self.children, self.expiry = {}, time.monotonic() + CHILDREN_AGE_SECONDS_MAX
        try:
            self.name = self.name or self.find_application()
            if self.name is None:
                return None
            items = self.items()
            paths = self.tree(items)
            if all(path in items for path in paths):
                return [self.describe(items[path], measured) for path in paths]
        except GLib.Error as error:
            print(error.message, file=sys.stderr)
        return None

    def ask_for_closed_windows(self):
        """Asks for more windows than the application has."""
        for index in range(8):
            try:
                self.call(ROOT, ACCESSIBLE, "GetChildAtIndex", "(i)", index)
            except GLib.Error as error:
                # "No such window" is a valid reply. No reply means that the process has crashed.
                if "NoReply" in Gio.DBusError.get_remote_error(error):
                    raise

    def call(self, *request):
        return call(self.bus, self.name, *request)

    def find_application(self):
        daemon = ("org.freedesktop.DBus", "/org/freedesktop/DBus", "org.freedesktop.DBus")
        for name, _ in call(self.bus, "org.a11y.atspi.Registry", ROOT, ACCESSIBLE, "GetChildren")[0]:
            if call(self.bus, *daemon, "GetConnectionUnixProcessID", "(s)", name)[0] == self.pid:
                return name
        return None

    def items(self):
        """Fetches the current state of all known widgets in one message, including those that are now hidden."""
        packed = self.call("/org/a11y/atspi/cache", "org.a11y.atspi.Cache", "GetItems").get_child_value(0)
        items = []
        for variant in map(packed.get_child_value, range(packed.n_children())):
            # Unpacking takes longer than the call itself.
            key = variant.print_(False)
            if key not in self.unpacked:
                self.unpacked[key] = Item(*variant.unpack())
            items.append(self.unpacked[key])
        return {item.id[1]: item for item in items}

    def tree(self, items):
        """Returns the paths of the widgets in order. Asks for children only where the items show a change."""
        known = defaultdict(set)
        for path, item in items.items():
            known[item.parent[1]].add((item.index, path))

        def walk(path):
            yield path
            item = items.get(path) if path != ROOT else None
            if item and (item.child_count == 0 or ROLES.get(item.role) in ("label", "scroll bar")):
                return
            shape = item and (item.child_count, known[path])
            if not item or path not in self.children or self.children[path][0] != shape:
                self.children[path] = shape, self.call(path, ACCESSIBLE, "GetChildren")[0]
            for _, child in self.children[path][1]:
                yield from walk(child)

        return list(walk(ROOT))

    def describe(self, item, measured):
        path, role, text, area = item.id[1], ROLES.get(item.role, ""), None, None
        if role in ("text", "entry") and TEXT in item.interfaces:
            count = self.call(path, "org.freedesktop.DBus.Properties", "Get", "(ss)", TEXT, "CharacterCount")[0]
            text = self.call(path, TEXT, "GetText", "(ii)", 0, count)[0] if count else ""
        if (item.name in measured or role in measured) and "org.a11y.atspi.Component" in item.interfaces:
            area = self.call(path, "org.a11y.atspi.Component", "GetExtents", "(u)", IN_WINDOW)[0]
        return {
            "role": role,
            "name": item.name,
            "description": item.description,
            "text": item.name if role == "label" else text,
            "area": area,
            "pressed": bool(item.states[0] & PRESSED),
        }


reader = Reader(int(sys.argv[1]))
for line in sys.stdin:
    method, *arguments = json.loads(line)
    print(json.dumps(getattr(reader, method)(*arguments)), flush=True)
