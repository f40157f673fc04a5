import { readdirSync, readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"

import { assert, it } from "@effect/vitest"

/**
 * The driver's sources: the folder, the file beside it, and the core that makes the subjects. `members` is another
 * driver.
 */
const sources = () => {
  const folder = fileURLToPath(new URL("../../../../src/engines/nats/driver/", import.meta.url))
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts") && !name.startsWith("members"))
    .map((name) => readFileSync(`${folder}${name}`, "utf8"))
}

/** Text literals, which is all that can reach the wire. */
const literals = (source: string): ReadonlyArray<string> =>
  [...source.replaceAll(/\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, "").matchAll(/"([^"\n]*)"|`([^`]*)`/g)].map(
    ([, quoted, template]) => (quoted ?? template ?? "").replaceAll(/\$\{[^}]*\}/g, "*")
  )

it("the driver knows seventeen subjects of NATS: none changes a group's members", () => {
  const subjects = new Set(
    sources()
      .flatMap(literals)
      // A subject has no space. A list in braces, or a sentence, names rights to the operator.
      .filter((text) => /\$?(JS|SYS|KV|O)\./.test(text) && !/[{ ]/.test(text))
  )
  assert.deepStrictEqual([...subjects].toSorted(), [
    "$JS.API.CONSUMER.INFO.*.*",
    "$JS.API.CONSUMER.LEADER.STEPDOWN.*.*",
    "$JS.API.CONSUMER.LIST.*",
    "$JS.API.INFO",
    "$JS.API.META.LEADER.STEPDOWN",
    "$JS.API.STREAM.INFO.*",
    "$JS.API.STREAM.LEADER.STEPDOWN.*",
    "$JS.API.STREAM.LIST",
    "$SYS.REQ.ACCOUNT.PING.CONNZ",
    "$SYS.REQ.ACCOUNT.PING.STATZ",
    "$SYS.REQ.SERVER.*.RAFTZ",
    "$SYS.REQ.SERVER.*.ROUTEZ",
    "$SYS.REQ.SERVER.PING.*",
    "$SYS.REQ.SERVER.PING.HEALTHZ",
    "$SYS.REQ.SERVER.PING.JSZ",
    "$SYS.REQ.SERVER.PING.VARZ",
    "$SYS.REQ.USER.INFO"
  ])
})

it("the driver imports nothing that changes members", () => {
  assert.notMatch(sources().join("\n"), /from "[^"]*\/members(\/|\.ts)/)
})

it("messages leave in two places only: to one server, and to all", () => {
  const calls = sources()
    .join("\n")
    .match(/\.(request|requestMany|publish|respond)\(/g)
  assert.deepStrictEqual(calls, [".request(", ".requestMany("])
})
