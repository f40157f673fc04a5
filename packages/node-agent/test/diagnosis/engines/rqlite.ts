import { rqlite } from "../../../src/engines/rqlite/engine.ts"
import type { Suite } from "../Suite.ts"
import { inCluster, inEachSurvey, reorder, setPair, sharedEdits, withExpiringCertificate } from "./raftEdits.ts"

/** The nodes were asked often enough for a state that passes to have passed. */
const healthy = (edit: Parameters<typeof inCluster>[0]) =>
  [
    "rqlite/healthy",
    inCluster((cluster) => {
      cluster.change(cluster.members, (state, look) => (state.looks.count = look === "first" ? 1 : 5))
      edit(cluster)
    })
  ] as const
const atOther = (edit: (state) => unknown) => healthy(({ change, other }) => change(other, edit))
/** At the first response, 5 forwarded requests had failed and 500 had passed. */
const forwarding = (later: object) =>
  healthy(({ change, other, survey }) => {
    change(other, ({ counters }, look) => (counters.forwarded = look === "first" ? { failed: 5, passed: 500 } : later))
    survey.answers.find(({ origin }) => origin === other.origin).millisBetween = 1100
  })
const inData = (edit: (reading) => unknown) =>
  healthy(({ other, survey }) => edit(survey.data.find(({ name }) => name === other.name)))

export const rqliteSuite: Suite = {
  kind: rqlite,
  folders: ["rqlite"],
  reorder,
  withExpiringCertificate,
  withoutRight: {
    "the permission query": inEachSurvey((survey) => (survey.data = survey.data?.map(({ name }) => ({ name }))))
  },
  edits: {
    ...sharedEdits("rqlite"),
    "long-write": healthy(({ change, leader }) =>
      change(leader, (state) => Object.assign(state, { health: null, log: null }))
    ),
    "data-in-tmp": atOther(({ health }) => (health.directory = "/tmp/rqlite")),
    "not-ready": atOther(({ health }) => (health.isReady = false)),
    "database-unreadable": atOther(({ health }) => (health.database = null)),
    "wal-deleted": atOther(({ health }) => (health.database.lacksWal = true)),
    "snapshots-unfinished": atOther(({ health }) => (health.snapshotsUnfinished = 2)),
    "statement-failed-on-one-node": atOther(({ counters }) => (counters.statementErrors = 1)),
    "leaves-at-shutdown-without-join": healthy(({ change, members, other }) => {
      const flags = { "raft-cluster-remove-shutdown": "on" }
      change(members, ({ counters }) => (counters.flags = { ...flags, join: "set" }))
      change(other, ({ counters }) => (counters.flags = flags))
    }),
    "other-id": atOther((state) => (state.id = "new")),
    "new-raft-address": atOther((state) => Object.assign(state, { peerAddress: "127.0.1.9:7091", leader: null })),
    "lacks-the-leaders-extension": healthy(({ change, leader }) =>
      change(leader, ({ health }) => (health.database.extensions = ["vec"]))
    ),
    "pragma-on-all-nodes": healthy(({ change, members }) =>
      change(members, ({ health }) => (health.database.foreignKeys = "1"))
    ),
    "cannot-reach-the-leader": healthy(({ cut, leader, other }) => cut(other, leader, "timedOut")),
    "forwarded-requests-fail-now": forwarding({ failed: 9, passed: 501 }),
    "forwarded-requests-failed-in-the-past": forwarding({ failed: 5, passed: 500 }),
    "few-forwarded-requests-fail": forwarding({ failed: 8, passed: 520 }),
    "backups-fail": healthy(({ change, leader }) => change(leader, ({ counters }) => (counters.backups.failed = 2))),
    "corrupt-file": inData((reading) => Object.assign(reading, { isDamaged: true, rows: null, values: null })),
    "row-too-many": inData((reading) => (reading.rows = setPair(reading.rows, "large", "1"))),
    reaped: healthy(({ change, members, other, silence }) => {
      change(members, (state) => {
        state.members = state.members.filter(({ id }) => id !== other.id)
        state.counters.reaped = "anyNode"
      })
      silence(other, "refused")
    }),
    "one-id-twice": healthy(({ other, survey }) => {
      const twin = structuredClone(survey.answers.find(({ origin }) => origin === other.origin))
      for (const state of [twin.first, twin.last]) Object.assign(state, { peerAddress: "127.0.1.9:7091", leader: null })
      survey.answers.push({ ...twin, origin: "http://127.0.1.9:7090" })
    })
  }
}
