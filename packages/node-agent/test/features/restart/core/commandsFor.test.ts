import { assert, it } from "@effect/vitest"

import { commandsFor, scopeOf } from "../../../../src/features/restart/core/commandsFor.ts"

it("keeps a name in one argument, and fills nothing into a name or a shell's variable", () => {
  const name = "a b; {host} $&"
  assert.deepStrictEqual(
    commandsFor(["ssh", "{host}:{port}", "{node}", "${host}", "{print}"], [{ name, host: "h", port: "1" }]),
    new Map([[name, ["ssh", "h:1", name, "${host}", "{print}"]]])
  )
})

it("refuses a value that is unknown or an option, and one command for two nodes", () => {
  assert.include(
    commandsFor(["ssh", "{host}"], [{ name: "n1" }]).mistake,
    "the {host} of n1 is not known; give every member's address"
  )
  assert.include(commandsFor(["ssh", "{node}"], [{ name: "-v" }]).mistake, "would be taken for an option")
  const neighbours = ["n1", "n2"].map((name) => ({ name, host: "h" }))
  assert.include(commandsFor(["ssh", "{host}"], neighbours).mistake, "n1 and n2 would get the same command")
})

it("takes a command that cannot tell a host's nodes apart to stop the host, and runs it once there", () => {
  const scopes = ["ssh {host} reboot", "ssh {host} restart {port}", "cycle {zone}", "echo ${host}"].map((line) =>
    scopeOf(line.split(" "))
  )
  assert.deepStrictEqual(scopes, ["host", "node", "zone", "node"])
  const neighbours = ["n1", "n2"].map((name) => ({ name, host: "h" }))
  assert.instanceOf(commandsFor(["ssh", "{host}"], neighbours, "host"), Map)
})
