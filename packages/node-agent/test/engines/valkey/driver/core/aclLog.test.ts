import { assert, it } from "vitest"

import { readRefusals } from "../../../../../src/engines/valkey/driver/core/aclLog.ts"

const entry = (reason, object, { cmd = object, flags = "N", name = "" } = {}) =>
  Object.entries({
    count: 7,
    reason,
    object,
    username: "u",
    "age-seconds": "0.5",
    "client-info": `id=9 addr=10.0.0.2:40000 laddr=10.0.0.1:6379 fd=8 name=${name} age=3 flags=${flags} db=0 cmd=${cmd} user=u`
  }).flat()

const sentinel = { name: "sentinel-0123abcd-cmd" }
const hello = "__sentinel__:hello"

it.each([
  ["a Sentinel's command", entry("command", "info", sentinel), ["+info"]],
  ["a Sentinel's channel", entry("channel", hello, { ...sentinel, cmd: "subscribe" }), [`&${hello}`]],
  ["a replica's command", entry("command", "replconf", { flags: "S" }), ["+replconf"]],
  ["a handshake, with its host", entry("command", "psync"), ["+psync 10.0.0.2"]],
  ["no command that members can do without", entry("command", "script|kill", sentinel), []],
  ["no command of an application", entry("command", "publish", { name: "sentinel-client" }), []],
  ["no key of an application", entry("key", "secret", { cmd: "get" }), []],
  ["not Coterie's own listening", entry("channel", hello, { cmd: "subscribe" }), []]
])("of ACL LOG, it keeps %s", (_, given, kept) =>
  assert.deepStrictEqual(
    readRefusals([given]).map(({ host = "", permission }) => `${permission} ${host}`.trim()),
    kept
  )
)
