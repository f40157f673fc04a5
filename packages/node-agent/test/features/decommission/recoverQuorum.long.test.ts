/** The agents of a platform go on after the loss of most voters. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, quickly, three, until } from "../replicas/fleet.ts"

const platformOn = Effect.fnUntraced(function* (...running: Array<string>) {
  const fleet = yield* makeFleet("learner", {}, true, three)
  fleet.create("t1", three)
  yield* fleet.start(...running)
  yield* fleet.says("status", /1 group on \d nodes/)
  /** Waits until the leader has the votes of exactly these agents. */
  const untilVoters = (at: string, ids: Array<string>) =>
    until(
      Effect.map(fleet.run("why leader --json", at), (text) =>
        Array.from(text.matchAll(/"id": ?"(\w+)"[^}]*"grants": ?true/g), ([, id]) => id).join()
      ),
      (granting) => granting === ids.join()
    )
  return { ...fleet, untilVoters }
})

it.effect("the last of three voters leads, keeps the drains, and gets two new voters", () =>
  Effect.gen(function* () {
    const { request, run, says, start, stop, untilVoters } = yield* platformOn(...three)
    assert.match(yield* run("recover-quorum --yes"), /^5: the agents have a leader/)
    assert.match(yield* run("pause --for 24h"), /^0: /)
    yield* Effect.all([stop("n2"), stop("n3")])
    yield* says("status", /gone for good, run coterie recover-quorum/, "n1")

    yield* says("recover-quorum --dry-run", /^0: .*votes of n2 and n3, and only n1 will vote/, "n1")
    assert.match(yield* run("recover-quorum", "n1"), /^2: .*add --yes/)
    assert.strictEqual((yield* request("/v1/quorum/recover", { body: { lost: ["n2"] } })).status, 409)
    assert.match(yield* run("recover-quorum --yes", "n1"), /^0: [^]*n1 leads the surviving agents/)
    const { term } = yield* request("/leader")
    assert.match(yield* run("recover-quorum --yes", "n1"), /^0: .*already recovered/)
    assert.strictEqual((yield* request("/leader")).term, term)
    yield* says("drain", /paused/, "n1")

    yield* start("n4", "n5")
    yield* says("replace n2 --with n4 --dead --detach", /^0: /, "n1")
    yield* says("replace n3 --with n5 --dead --detach", /^0: /, "n1")
    yield* untilVoters("n1", ["n1", "n4", "n5"])
  }).pipe(quickly)
)

it.effect("a majority that was only cut off gives way, with its tokens and its decisions", () =>
  Effect.gen(function* () {
    const { cutOff, reconnect, request, run, says, untilVoters } = yield* platformOn(...three)
    cutOff("n1")
    yield* says("recover-quorum --yes", /^0: [^]*n1 leads/, "n1")
    yield* says("drain n1 --force", /^0: /)
    yield* says("pause --for 24h", /^0: /)
    const ours = yield* request("/leader")
    const theirs = yield* request("/leader", { at: "n2" })
    assert.isAbove(ours.term, theirs.term + 1_000_000 * 1000)

    reconnect()
    for (const id of three) {
      yield* untilVoters(id, three)
      assert.isAbove((yield* request("/leader", { at: id })).term, ours.term)
      assert.notMatch(yield* run("drain", id), /paused|n1/)
    }
    assert.strictEqual((yield* request("/health/ready")).status, 200)
  }).pipe(quickly)
)

it.effect("surviving agents without a vote get one, even if no voter is left", () =>
  Effect.gen(function* () {
    const { says, stop, untilVoters } = yield* platformOn(...three, "n4", "n5")
    yield* Effect.all(three.map(stop))
    yield* says("recover-quorum --yes", /^0: [^]*no voter has survived[^]*n5 leads/, "n5")
    yield* untilVoters("n4", ["n4", "n5"])
  }).pipe(quickly)
)

it.effect("tokens rise even if the survivors have restarted, and know no term", () =>
  Effect.gen(function* () {
    const { request, says, start, stop } = yield* platformOn(...three, "n4", "n5")
    const before = yield* request("/leader")
    yield* Effect.all([...three, "n4", "n5"].map(stop))
    yield* start("n4", "n5")
    yield* says("recover-quorum --yes", /^0: [^]*no voter has survived[^]*n5 leads/, "n5")
    assert.isAbove((yield* request("/leader", { at: "n5" })).term, before.term)
  }).pipe(quickly)
)
