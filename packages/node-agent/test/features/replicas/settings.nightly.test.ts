/** The settings of a new replica, while the replica on n3 moves to n4. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, quickly, three, until } from "./fleet.ts"

const flag = (argument: string, kind: string, isForVoters = false) => ({
  name: argument.split("=")[0],
  argument,
  kind,
  isForVoters
})
const flags = [flag("-fk", "basic"), flag("-auto-backup=/secret.json", "vital"), flag("-cdc=c", "vital", true)]
const moved = { t1: "n1 n2 n4" }

/** `onStart` runs in place of the start of a replica on n4; it gets the command, the real start, and the replica. */
const draining = Effect.fnUntraced(function* (
  joinsAs: "learner" | "voter",
  state = {},
  onStart = (_, start, __) => start()
) {
  const fleet = yield* makeFleet(joinsAs)
  Object.assign(fleet.state, { launch: { flags, listeners: [] }, damaged: [] }, state)
  const commands: Array<string> = []
  fleet.state.faults.n4 = {
    start: async (replica, how) => {
      commands.push(how.command.join(" "))
      const own = fleet.replicas.find(({ name }) => name === replica.name)
      // The host of another node has no fault, and acts on the same replicas.
      await onStart(how.command.join(" "), () => fleet.hostOf("n1").start(replica, how), own)
    }
  }
  fleet.create("t1", three)
  yield* fleet.start(...three, "n4")
  yield* fleet.says("status", /1 group on 4 nodes; nothing is moving/)
  yield* fleet.run("drain n3")
  return { ...fleet, commands }
})

it.effect("every start has the flags of the first, and a voter also gets those for voters", () =>
  Effect.gen(function* () {
    const { commands, reaches, replicas, state } = yield* draining("voter", { isCopying: true })
    yield* until(
      Effect.sync(() => commands.length),
      (count) => count === 1
    )
    Object.assign(state, { launch: { listeners: [] }, isCopying: false })
    replicas.at(-1).isRunning = false
    yield* reaches(moved)
    assert.deepStrictEqual(commands, [
      "engine -fk -auto-backup=/secret.json learner",
      "engine -fk -auto-backup=/secret.json learner",
      "engine -fk -auto-backup=/secret.json -cdc=c voter"
    ])
  }).pipe(quickly)
)

it.effect("a move ends if the engine refuses a flag, and status names it until the replica has it", () =>
  Effect.gen(function* () {
    const fleet = yield* draining("voter", { differsIn: ["-auto-backup"] }, (command, start) =>
      command.includes("backup") ? undefined : start()
    )
    yield* fleet.reaches(moved)
    assert.deepStrictEqual(fleet.commands.slice(3), ["engine -fk learner", "engine -fk voter"])
    assert.notInclude(yield* fleet.says("status", /runs without -auto-backup/), "secret")
    fleet.state.localFlags = ["-auto-backup", "-cdc"]
    yield* until(fleet.run("status"), (said) => !said.includes("runs without"))
  }).pipe(quickly)
)

it.effect("a host's error shows no value of a flag", () =>
  Effect.gen(function* () {
    const { says } = yield* draining("voter", {}, (command) => Promise.reject(new Error(command)))
    assert.notInclude(yield* says("status", /engine -fk -auto-backup=\*\*\* learner/), "secret")
  }).pipe(quickly)
)

it.effect("a learner whose settings differ gets its vote only once they are equal", () =>
  Effect.gen(function* () {
    const { layout, reaches, says, state } = yield* draining("voter", { differsIn: ["-fk"] })
    yield* says("status", /gets no vote, because it differs from the voters in -fk/)
    assert.deepStrictEqual(layout(), { t1: "n1 n2 n3 (n4)" })
    state.differsIn = []
    yield* reaches(moved)
  }).pipe(quickly)
)

it.effect("a host that supplies the settings gets no copied flag, and no difference blocks the vote", () =>
  Effect.gen(function* () {
    const { commands, reaches } = yield* draining("learner", { suppliesSettings: true, differsIn: ["-fk"] })
    yield* reaches(moved)
    assert.deepStrictEqual(commands, ["engine learner"])
  }).pipe(quickly)
)

it.effect("a replica that is opening its data is not started again", () =>
  Effect.gen(function* () {
    const { commands, says } = yield* draining("voter", {}, (command, start, replica) =>
      command.endsWith("voter") ? Object.assign(replica, { isRunning: true }) : start()
    )
    yield* says("status", /waiting for n4\S+ to open its data/)
    assert.lengthOf(commands, 2)
  }).pipe(quickly)
)

it.effect("a slow replica that opens just after a reading gets time to join", () =>
  Effect.gen(function* () {
    const { commands, replicas, state } = yield* draining("voter", { isOpen: true }, (command, start) =>
      command.endsWith("voter") ? undefined : start()
    )
    // The host lists it as running, but it has not responded to its own agent yet.
    state.faults.n4.list = async () =>
      replicas
        .filter(({ node }) => node === "n4")
        .map((replica) => Object.assign({}, replica, { isRunning: replica.isRunning || commands.length > 1 }))
    yield* Effect.sleep("1 minute")
    assert.lengthOf(commands, 2)
  }).pipe(quickly)
)
