/**
 * Types the commands of the platform's guide into a workstation's shell. Each machine has namespaces and a systemd of
 * its own.
 */
import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"

import { eventually } from "../AgentProcess.ts"
import { openSite, sectionsOf } from "./site.ts"

const sections = sectionsOf("platform", "machines", "recover")

const suite = "the guide to a platform"
const gates = [
  requireCapability("network-namespaces", suite),
  ...["systemd", "etcd", "etcdctl", "etcdutl"].map((engine) => requireEngine(engine, suite))
]

/** The machines that lose their power before a section begins. */
const losses = { "Replace a dead machine": [2], "Recover from a lost quorum": [3, 4] }

/** After this section, the group has none of its former addresses. */
const moves = "Move replicas while a client writes"

/** Every section that has commands, in the order in which they run. */
const order = [
  "Start the agents",
  "Create a group",
  "Switch authentication on",
  "Add a machine",
  moves,
  "Back up and restore",
  ...Object.keys(losses)
]

/** The page tells its reader to repeat these, or to wait first. */
const mayRepeat = /^coterie (replicas|replace|group show|recover-quorum)\b/

/** Loads, and the number of writes, differ from run to run. */
const steady = (text) =>
  text
    .replaceAll(/( +(\d+%|-))+$|^ *\d+ (?=OK)/gm, "")
    .replaceAll(/ +/g, " ")
    .split("\n")

const missing = (shown, output) => steady(shown).filter((line) => !steady(output).includes(line))

it.skipIf(gates.some(({ available }) => !available))(
  "the guide to a platform works as typed, from empty machines to the last of three",
  async () => {
    const { machines, type } = await openSite("etcd", 4)
    assert.sameMembers(
      sections.map(({ title }) => title),
      order
    )
    // A node that is slow to report is left out.
    const endpoints = () =>
      eventually(
        async () => (await type("coterie group endpoints acme\n")).trim().split(","),
        (urls) => urls.length === 3
      )

    for (const title of order) {
      const { text } = sections.find((section) => section.title === title)
      for (const number of losses[title] ?? []) await machines[number - 1].powerOff()
      const before = title === moves ? await endpoints() : undefined
      for (const [, commands, shown = ""] of text.matchAll(/^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?/gms)) {
        const works = (output) => !output.includes("FAILED: ") && missing(shown, output).length === 0
        const output = await eventually(
          () => type(commands),
          (printed) => works(printed) || !mayRepeat.test(commands)
        )
        assert.isTrue(works(output), `${commands}${output}`)
      }
      if (before !== undefined) assert.strictEqual(new Set([...before, ...(await endpoints())]).size, 6)
    }

    // The page allows for a write that is in flight at each of the three moves.
    const writes = (await type("grep -E '^(OK|Error)' writes.log")).trim().split("\n")
    assert.isAtMost(writes.filter((line) => line !== "OK").length, 3, writes.join("\n"))
    assert.isAtLeast(writes.filter((line) => line === "OK").length, 6)
  },
  600_000
)
