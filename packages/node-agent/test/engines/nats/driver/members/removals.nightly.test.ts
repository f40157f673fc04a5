import { globSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { nextRemovalStep } from "@coterie/election/rules"
import { natsRequest } from "@coterie/tools-engines"
import { assert } from "@effect/vitest"
import { Effect, Fiber, Schedule } from "effect"

import { userOf } from "../../../../../../election/test/support/membersDrivers.ts"
import { present } from "../../../../../../election/test/support/present.ts"
import {
  commonFaults,
  describeFaults,
  type Operator,
  ownNameFault,
  said
} from "../../../../../../election/test/support/removals.ts"
import { membersAt } from "../natsDrivers.ts"

/** Asks at this server until JetStream answers without an error. */
const asking =
  ({ cluster }: Operator, server: string, user = "app") =>
  <Reply>(subject: string, body?: object) =>
    Effect.tryPromise(() => natsRequest<Reply>(cluster.node(server).url, subject, { user, body })).pipe(
      Effect.retry(Schedule.upTo(Schedule.spaced("200 millis"), { duration: "30 seconds" }))
    )

type Ask = ReturnType<typeof asking>

/**
 * Messages with their only replica on the server that has the tag; with `isTied` they may be nowhere else. Returns
 * their number: ten, or more when an answer came late and a message was sent again.
 */
const streamOn = Effect.fnUntraced(function* (ask: Ask, name: string, server: string, isTied?: boolean) {
  yield* ask(`$JS.API.STREAM.CREATE.${name}`, {
    name,
    num_replicas: 1,
    placement: { tags: [`node:${server}`] }
  })
  for (let message = 0; message < 10; message++) yield* ask(name)
  if (isTied !== true) yield* untie(ask, name)
  return yield* messagesIn(ask, name)
})

const untie = (ask: Ask, name: string) => ask(`$JS.API.STREAM.UPDATE.${name}`, { name, num_replicas: 1 })

const messagesIn = (ask: Ask, name: string) =>
  Effect.map(ask<{ state: { messages: number } }>(`$JS.API.STREAM.INFO.${name}`), ({ state }) => state.messages)

/** A request that was repeated finds the stream gone. */
const remove = (ask: Ask, name: string) =>
  Effect.catchIf(
    ask(`$JS.API.STREAM.DELETE.${name}`),
    ({ cause }) => String(cause).includes("stream not found"),
    () => Effect.void
  )

/** Gives the first servers a tag each, and a second account; later servers copy the file. */
const reconfigure = ({ cluster }: Operator) =>
  Effect.sync(() => {
    for (const { id, pid } of cluster.nodes.values()) {
      const path = join(cluster.directory, `${id}.conf`)
      const text = readFileSync(path, "utf8")
        .replace("server_tags: []", `server_tags: ["node:${id}"]`)
        .replace("accounts {", "accounts {\n  OTHER { jetstream: enabled, users: [{ user: other, password: other }] }")
      writeFileSync(path, text)
      process.kill(present(pid), "SIGHUP")
    }
  })

describeFaults("nats", membersAt, [
  [
    "streams with one copy move with their consumers: of another account, tied by tags, or created midway",
    Effect.fnUntraced(function* (operator) {
      const { drive, plan } = operator
      yield* reconfigure(operator)
      const { old, third, ...planned } = yield* plan("follower")
      // Before 2.15, a stream with one replica moves only with this consent.
      const removal = { ...planned.removal, acceptsLoss: true }
      const app = asking(operator, third.name)
      const other = asking(operator, third.name, "other")
      const foreign = yield* streamOn(other, "FOREIGN", old.name)
      const tied = yield* streamOn(app, "TIED", old.name, true)
      const config = { durable_name: "worker", ack_policy: "none" }
      yield* other("$JS.API.CONSUMER.CREATE.FOREIGN.worker", { stream_name: "FOREIGN", config })
      const pending = Effect.map(
        other<{ num_pending: number }>("$JS.API.CONSUMER.INFO.FOREIGN.worker"),
        ({ num_pending }) => num_pending
      )
      // A new consumer may miss the first request. An empty message is no JSON, so its delivery fails like a miss.
      const pendingBefore = yield* Effect.tryPromise(() =>
        natsRequest(operator.cluster.node(third.name).url, "$JS.API.CONSUMER.MSG.NEXT.FOREIGN.worker", {
          user: "other"
        })
      ).pipe(Effect.ignore, Effect.andThen(pending), Effect.repeat({ until: (count) => count < foreign }))

      yield* drive(removal, { until: /no other member can take the replica of APP\/TIED/ })
      yield* untie(app, "TIED")
      yield* drive(removal, { until: /^remove / })
      const late = yield* streamOn(app, "LATE", old.name)
      assert.deepStrictEqual((yield* drive(removal)).changes, [`move APP/LATE off ${old.name}`, `remove ${old.name}`])
      yield* operator.cluster.node(old.name).kill

      const counts = [messagesIn(other, "FOREIGN"), messagesIn(app, "TIED"), messagesIn(app, "LATE")]
      assert.deepStrictEqual(yield* Effect.all(counts), [foreign, tied, late])
      assert.strictEqual(yield* pending, pendingBefore)
      yield* Effect.all([remove(other, "FOREIGN"), remove(app, "TIED"), remove(app, "LATE")])
    })
  ],
  ...commonFaults,
  ownNameFault,
  [
    "without a spare server nothing moves, and without the system account nothing is read",
    Effect.fnUntraced(function* ({ cluster, drive, plan }) {
      const { old } = yield* plan("follower")
      const { last } = yield* drive({ old, allowsFewer: true }, { until: /./ })
      assert.include(last, "no other member can take the replica of APP/WRITES")
      const members = yield* membersAt(cluster.node(old.name).url, { system: userOf("app") })
      assert.include((yield* Effect.flip(members.read("meta"))).message, "system account")
    })
  ],
  [
    "the old server stays while the new one hangs during a move",
    Effect.fnUntraced(function* ({ drive, hang, plan, resume }) {
      const { removal, replacement } = yield* plan("follower")
      const { last, view } = yield* drive(removal, { until: /^move / })
      const step = nextRemovalStep(removal, view.reading)
      assert.notInclude(view.startCommand(replacement).command.at(-1), replacement.peerAddress)
      yield* hang(replacement.name)
      if (step._tag !== "Change") return assert.fail(last)
      yield* view.send(step.change)
      assert.include((yield* drive(removal, { until: /./ })).last, `${replacement.name} has a vote and does not answer`)
      yield* resume(replacement.name)
      yield* drive(removal)
    })
  ],
  [
    "only copies are named if their server cannot load them or is dead, and it stays until their loss is accepted",
    Effect.fnUntraced(function* (operator) {
      const { cluster, drive, plan } = operator
      const { old, removal, third } = yield* plan("follower")
      const ask = asking(operator, third.name)
      yield* streamOn(ask, "ONLY", old.name)
      yield* ask("$JS.API.CONSUMER.CREATE.ONLY.worker", {
        stream_name: "ONLY",
        config: { durable_name: "worker" }
      })
      yield* streamOn(asking(operator, third.name, "other"), "UNLOADED", old.name)
      yield* cluster.node(old.name).kill
      // A replacement has its file in its data folder.
      for (const path of globSync(join(cluster.directory, `{${old.name}.conf,data/${old.name}-*/nats.conf}`)))
        writeFileSync(path, readFileSync(path, "utf8").replace("OTHER { jetstream: enabled,", "OTHER {"))
      // It may never call itself ready.
      const starting = yield* Effect.forkChild(Effect.ignore(cluster.node(old.name).restart))
      const check = Effect.map(operator.read, ({ reading }) => said(nextRemovalStep(removal, reading)))
      const problem = `${old.name} has not loaded OTHER/UNLOADED`
      const refusal = yield* Effect.repeat(check, {
        until: (text) => text.startsWith(problem),
        schedule: Schedule.upTo(Schedule.spaced("200 millis"), { duration: "60 seconds" })
      })
      assert.include(refusal, problem)

      yield* Fiber.interrupt(starting)
      yield* cluster.node(old.name).kill
      const { last } = yield* drive({ ...removal, isDead: true }, { until: /./ })
      assert.match(last, /destroys .*: APP\/ONLY, APP\/ONLY\/worker; and .* of account OTHER, .*--accept-loss/)
      yield* drive({ ...removal, isDead: true, acceptsLoss: true })
    })
  ]
])
