import { freePorts, httpAnswer, requireEngine, startRqliteCluster } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { membersAt, userOf } from "../../support/membersDrivers.ts"
import { present } from "../../support/present.ts"
import { commonFaults, describeFaults, type Operator, ownNameFault } from "../../support/removals.ts"

/** Starts the new node with one more flag; returns what the operation says then, and the node as a member. */
const startWrongly = Effect.fnUntraced(function* ({ cluster, drive, plan }: Operator, flag: string) {
  const { removal, replacement } = yield* plan("follower")
  const { view: before } = yield* drive(removal, { until: /^start / })
  const { command, notes } = before.startCommand(replacement)
  assert.notInclude(notes.join(" "), "show no command line")
  yield* cluster.start(replacement, command.toSpliced(1, 0, flag))
  const isListed = ({ view }: { view: typeof before }) => view.reading.members.length === 4
  const look = Effect.delay(drive(removal, { until: /./ }), "100 millis")
  const { last, view } = yield* Effect.repeat(look, {
    until: (found) => isListed(found) && found.last.includes("cancel")
  })
  return { last, old: present(view.reading.members.find(({ name }) => name === replacement.name)) }
})

const execute = (url: string, sql: string) =>
  Effect.promise(() =>
    httpAnswer(`${url}/db/request?level=none`, {
      method: "POST",
      body: JSON.stringify([sql]),
      timeoutMillis: 30_000
    })
  )

const driverAt = (url: string) => membersAt("rqlite", url)

describeFaults("rqlite", driverAt, [
  ...commonFaults,
  ownNameFault,
  [
    "a new node with a wrong address holds the removal up, and can be taken out",
    Effect.fnUntraced(function* (operator) {
      const [port] = yield* Effect.promise(() => freePorts(1))
      const { last, old } = yield* startWrongly(operator, `-raft-adv-addr=127.0.0.1:${port}`)
      assert.include(last, "has a vote and does not answer")
      yield* operator.drive({ old, isDead: true })
    })
  ],
  [
    "a new node without a vote is named as the cause, and can be taken out",
    Effect.fnUntraced(function* (operator) {
      const { last, old } = yield* startWrongly(operator, "-raft-non-voter")
      assert.include(last, "joined without a vote")
      yield* operator.drive({ old })
    })
  ],
  [
    "a new node may have the old one's address only when that is dead",
    Effect.fnUntraced(function* ({ cluster, drive, plan }) {
      const { old, replacement: elsewhere } = yield* plan("follower")
      const replacement = { ...elsewhere, peerAddress: old.peerAddress }
      assert.include((yield* drive({ old, replacement }, { until: /./ })).last, `is the address of ${old.name}`)
      yield* cluster.node(old.name).kill
      yield* drive({ old, replacement, isDead: true })
    })
  ],
  [
    "the old node stays until the new one has applied a long log",
    Effect.fnUntraced(function* ({ cluster, drive, plan }) {
      const { old, removal, replacement, third } = yield* plan("follower")
      const { url } = cluster.node(third.name)
      yield* execute(url, "CREATE TABLE slow (n)")
      const slow =
        "WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 100000) INSERT INTO slow SELECT max(n) FROM c"
      let written = 0
      while (written < 20) if ((yield* execute(url, slow)).body.includes('"rows_affected":1')) written++
      yield* drive(removal, { until: new RegExp(`^remove ${old.name}`) })
      const { body } = yield* execute(cluster.node(replacement.name).url, "SELECT count(*) FROM slow")
      assert.isAtLeast(Number(/\[\[(\d+)\]\]/.exec(body)?.[1]), written, body)
      yield* drive(removal)
    })
  ]
])

it.live.skipIf(!requireEngine("rqlite", "rights").available)(
  "a removal without the permission is refused by its name",
  () =>
    Effect.gen(function* () {
      const users = [
        { username: "admin", password: "admin", perms: ["all"] },
        { username: "agent", password: "agent", perms: ["status", "ready", "leader-ops"] }
      ]
      const { nodes } = yield* startRqliteCluster({ voters: 1, users })
      const members = yield* membersAt("rqlite", present(nodes[0]).url, { auth: userOf("agent") })
      assert.deepStrictEqual(yield* (yield* members.read("default")).send({ _tag: "Remove", member: "2" }), {
        _tag: "Refused",
        detail: "rqlite answered 401: the user needs the permission remove"
      })
    })
)
