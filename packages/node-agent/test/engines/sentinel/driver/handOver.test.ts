import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { planHandOver } from "../../../../src/engines/sentinel/driver/core/planHandOver.ts"
import { handOver } from "../../../../src/engines/sentinel/driver/handOver.ts"
import { ValkeyCommandFailed } from "../../../../src/engines/valkey/driver/ValkeyClient.ts"
import { inspectionWith } from "./inspection.ts"

const plan = planHandOver(inspectionWith(), "main", "a:1")
const ownPause = { isCoordinated: false, demotion: "REPLICAOF" }
const coordinated = { isCoordinated: true }

const promote = (state) => Object.assign(state, { named: "b", primaries: new Set(["a:1", "b:1"]) })

/** Hands over among scripted servers. `onFailover` is what the Sentinel does, and a:1 refuses the commands in `refuses`. */
const run = Effect.fnUntraced(function* (
  method: Parameters<typeof handOver>[2],
  onFailover: (state) => unknown,
  { hasStragglers = false, refuses = [] } = {}
) {
  const state = {
    primaries: new Set(["a:1"]),
    named: "a",
    isOpen: false,
    isPaused: false,
    pauses: 0,
    rejected: 0
  }
  const info = (address) =>
    Object.entries({
      role: state.primaries.has(address) ? "master" : "slave",
      master_replid: "one",
      master_repl_offset: 100,
      master_failover_state: state.isOpen ? "waiting-for-sync" : "no-failover",
      paused_actions: address === "a:1" && state.isPaused ? "write" : "none",
      "cmdstat_client|pause": `calls=${state.pauses}`,
      errorstat_READONLY: `count=${hasStragglers ? state.rejected++ : 0}`
    })
      .map((field) => field.join(":"))
      .join("\r\n")
  const commands = {
    INFO: info,
    "CLIENT PAUSE": () => (state.isPaused = true),
    "CLIENT UNPAUSE": () => (state.isPaused = false),
    REPLICAOF: (address) => state.primaries.delete(address),
    "SENTINEL FAILOVER": () => onFailover(state),
    "SENTINEL GET-MASTER-ADDR-BY-NAME": () => [state.named, "1"],
    "SENTINEL MASTER": (address) => [
      "ip",
      state.named,
      "port",
      "1",
      "flags",
      state.isOpen && address === "a:2" ? "failover_in_progress" : "master"
    ]
  }
  const send = (address, command) =>
    refuses.includes(command)
      ? Effect.fail(new ValkeyCommandFailed({ address, command, isRefusal: true, detail: "ERR no" }))
      : Effect.sync(() => commands[command]?.(address))
  const fiber = yield* Effect.forkChild(Effect.result(handOver({ toServer: send, toSentinel: send }, plan, method)))
  yield* TestClock.adjust("30 seconds")
  const { failure, success } = yield* Fiber.join(fiber)
  return { ...failure, ...success, ...state }
})

describe("a handover", () => {
  it.effect("leaves one primary, without a pause", () =>
    Effect.map(run(ownPause, promote), ({ isPaused, leader, primaries, warnings }) =>
      assert.deepStrictEqual([leader, [...primaries], isPaused, warnings], ["b:1", ["b:1"], false, []])
    )
  )

  it.effect("ends its pause if the Sentinel gives up, and is not to be repeated", () =>
    Effect.map(
      run(ownPause, () => {}),
      ({ detail, isPaused, kind }) => {
        assert.deepStrictEqual([kind, isPaused], ["unknown", false])
        assert.include(detail, "a:1 is the only primary, and its writes are not paused")
      }
    )
  )

  it.effect("ends the Sentinel's pause if no replica is promoted, and names the open failover", () =>
    Effect.map(
      run(coordinated, (state) => Object.assign(state, { isOpen: true, isPaused: true })),
      ({ detail, isPaused, kind }) => {
        assert.deepStrictEqual([kind, isPaused], ["unknown", false])
        assert.include(detail, "a failover is still open at a:2")
      }
    )
  )

  it.effect("names the repair of a failover that it may not abort", () =>
    Effect.map(
      run(coordinated, (state) => Object.assign(state, { isOpen: true }), { refuses: ["FAILOVER ABORT"] }),
      ({ detail }) => assert.include(detail, "a:1 is waiting for its successor; run FAILOVER ABORT there")
    )
  )

  it.effect("may be repeated if the Sentinel gave up before it paused anything", () =>
    Effect.map(
      run(coordinated, () => {}),
      ({ kind }) => assert.strictEqual(kind, "notNow")
    )
  )

  it.effect("ends a pause that the Sentinel leaves after the promotion", () =>
    Effect.map(
      run(coordinated, (state) => Object.assign(state, { named: "b", primaries: new Set(["b:1"]), isPaused: true })),
      ({ isPaused, leader }) => assert.deepStrictEqual([leader, isPaused], ["b:1", false])
    )
  )

  it.effect("names the repair of a second primary", () =>
    Effect.map(run(coordinated, promote), ({ detail }) =>
      assert.include(detail, "a:1 is a primary too; run REPLICAOF b 1 there")
    )
  )

  it.effect("names the repair of a pause that it cannot end", () =>
    Effect.map(run(ownPause, promote, { refuses: ["CLIENT UNPAUSE"] }), ({ detail }) =>
      assert.include(detail, "a:1 may still hold back writes; run CLIENT UNPAUSE there")
    )
  )

  it.effect("keeps an old primary paused that it cannot demote", () =>
    Effect.map(run(ownPause, promote, { refuses: ["REPLICAOF"] }), ({ detail, isPaused }) => {
      assert.isTrue(isPaused)
      assert.include(detail, "run REPLICAOF b 1 and CLIENT UNPAUSE there")
    })
  )

  it.effect("succeeds without saving the old primary's role only once its clients have left", () =>
    Effect.gen(function* () {
      const refuses = ["CONFIG REWRITE"]
      assert.include((yield* run(ownPause, promote, { refuses })).warnings[0], "second primary")
      const { detail } = yield* run(ownPause, promote, { refuses, hasStragglers: true })
      assert.include(detail, "clients still send their writes to a:1")
    })
  )
})
