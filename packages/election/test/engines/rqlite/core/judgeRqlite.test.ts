import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import type { SilenceCause } from "../../../../src/EngineReading.ts"
import { clusterView } from "../../../../src/engines/raft/core/clusterView.ts"
import { guessOrigins, whyNotJoined } from "../../../../src/engines/rqlite/core/guessOrigins.ts"
import { judgeRqlite } from "../../../../src/engines/rqlite/core/judgeRqlite.ts"
import { busyState, stateOf } from "../../../../src/engines/rqlite/core/stateOf.ts"
import { decodeCounters, decodeNodes, decodeStatus } from "../../../../src/engines/rqlite/replies.ts"
import type { RqliteState } from "../../../../src/engines/rqlite/RqliteSurvey.ts"
import { type Changes, faultsIn, once, recorded, resolved, surveyOf } from "../../../support/inspections.ts"
import { present } from "../../../support/present.ts"

type Change = (state: RqliteState) => RqliteState
const merged =
  (more: Partial<RqliteState>): Change =>
  (state) => ({ ...state, ...more })
const withHealth =
  (more: object): Change =>
  (state) => ({ ...state, health: { ...present(state.health), ...more } })
const withCounters =
  (more: object): Change =>
  (state) => ({ ...state, counters: { ...present(state.counters), ...more } })
const withDatabase =
  (more: object): Change =>
  (state) =>
    withHealth({ database: { ...state.health?.database, ...more } })(state)
const all =
  (...changes: ReadonlyArray<Change>): Change =>
  (state) =>
    changes.reduce((next, change) => change(next), state)
const at = (index: number) =>
  all(
    withHealth({ lastLogIndex: index, committed: index, uptimeMillis: 60_000 }),
    merged({ log: { term: 2, committed: index, applied: index } })
  )
const failedOnce = withCounters({ statementErrors: 1 })
const restored = withCounters({ ranWholeLog: false })

const counters = Effect.runSync(decodeCounters(present(recorded("rqlite-8")[2])))

const blockedSnapshots = Effect.runSync(
  decodeCounters(JSON.stringify({ db: { execution_errors: 0 }, store: { num_wal_snapshots_failed: 4 } }))
)

const linksThat = (cause: SilenceCause, detail = "") => new Map(["n2", "n3"].map((id) => [id, { cause, detail }]))

const startedWith = (...flags: ReadonlyArray<string>) => {
  const cmdline = JSON.stringify(["rqlited", ...flags, "data"])
  const body = present(recorded("rqlite-8")[2]).replace("{", `{"cmdline":${cmdline},`)
  return merged({ counters: Effect.runSync(decodeCounters(body)) })
}

// `/status` and `/nodes` of the leader n1.
describe.for(["rqlite-8", "rqlite-10"])("on recorded answers of %s", (version) => {
  const [status = "", nodesBody = ""] = recorded(version)
  const nodes = Effect.runSync(decodeNodes(nodesBody))
  const leader = stateOf(Effect.runSync(decodeStatus("", status)), nodes, counters)
  const read = (changes: Changes<RqliteState>) => {
    const looks = { count: 4, withNewErrors: 0 }
    const survey = surveyOf(leader.members, ({ id, peerAddress }) => ({ ...leader, id, peerAddress, looks }), changes)
    return resolved(judgeRqlite("default", survey))
  }
  const busy = (id: string) => () => busyState(present(nodes.get(id)?.apiOrigin), nodes, counters)
  const cutFrom = (id: string) => merged({ links: new Map([[id, { cause: "timedOut", detail: "" }]]) })

  it.for<[string, Changes<RqliteState>, ReadonlyArray<string>]>([
    ["a healthy cluster", {}, []],
    ["a long write at the leader", { n1: busy("n1") }, ["rqlite.busy problem n1"]],
    ["a long read that holds up a follower", { n2: busy("n2") }, ["n2 behind", "rqlite.busy problem n2"]],
    [
      "a long write that has reached a follower",
      { n1: busy("n1"), n2: busy("n2") },
      ["n2 behind", "rqlite.busy note n2", "rqlite.busy problem n1"]
    ],
    [
      "a follower with a full disk",
      { n1: at(50), n2: at(50), n3: at(40) },
      ["n3 behind", "rqlite.logStuck problem n3"]
    ],
    [
      "a follower that is catching up",
      { n1: at(50), n2: at(50), n3: (state, look) => at(look === "first" ? 30 : 40)(state) },
      ["n3 behind"]
    ],
    [
      "a follower that has caught up by a snapshot, and got no entry since",
      { n1: at(50), n2: at(50), n3: all(at(50), withHealth({ lastLogIndex: 40, lastSnapshotIndex: 50 })) },
      []
    ],
    [
      "a follower that has just started",
      { n1: at(50), n2: at(50), n3: all(at(40), withHealth({ uptimeMillis: 900, committed: 0 })) },
      ["n3 behind"]
    ],
    [
      "a follower that has just started, and stored entries before it got stuck",
      { n1: at(50), n2: at(50), n3: all(at(40), withHealth({ uptimeMillis: 900 })) },
      ["n3 behind", "rqlite.logStuck problem n3"]
    ],
    [
      "a follower that the leader cannot connect to",
      { n1: cutFrom("n2"), n2: merged({ leader: undefined }) },
      ["n2 cutOff", "rqlite.linkDown problem n2"]
    ],
    [
      "a node without TLS for its peers",
      { n2: withHealth({ hasPeerTls: true }) },
      ["rqlite.settingsDiffer problem n2"]
    ],
    [
      "a leader that cannot commit",
      { n1: withHealth({ lastLogIndex: 99 }) },
      ["rqlite.logStuck problem n2", "rqlite.logStuck problem n3", "rqlite.noCommit outage n1"]
    ],
    [
      "a write in flight, when there was no time for another look",
      { n1: once(withHealth({ lastLogIndex: 99 })), n2: once(all()), n3: once(all()) },
      []
    ],
    [
      "a leader that is replaying its log",
      { n1: all(at(50), merged({ log: { term: 2, committed: 50, applied: 10 } })), n2: at(50), n3: at(50) },
      ["n1 behind", "rqlite.busy problem n1"]
    ],
    ["a WAL that another program has deleted", { n2: withDatabase({ lacksWal: true }) }, ["rqlite.walLost problem n2"]],
    [
      "a node without the others' -auth",
      {
        n1: startedWith("-auth", "a.json"),
        n2: startedWith("-auth=a.json"),
        n3: startedWith("-join-as", "auth")
      },
      ["rqlite.settingsDiffer problem n3"]
    ],
    ["a cut towards the leader", { n2: cutFrom("n1") }, ["rqlite.cannotForward problem n2"]],
    ["a cut between followers", { n2: cutFrom("n3") }, ["rqlite.linkDown note n2,n3"]],
    ["a cut from the leader", { n2: merged({ leader: undefined }) }, ["n2 cutOff"]],
    [
      "a statement that failed on one node",
      { n3: withCounters({ statementErrors: 1 }) },
      ["rqlite.writesFailed problem n3"]
    ],
    [
      "a statement that only a node with another -fk accepted",
      {
        n1: failedOnce,
        n2: failedOnce,
        n3: all(withHealth({ hasForeignKeys: true }), withDatabase({ foreignKeys: "1" }))
      },
      ["rqlite.settingsDiffer problem n3"]
    ],
    [
      "bad statements from before the others' snapshots",
      { n1: restored, n2: restored, n3: withCounters({ statementErrors: 1 }) },
      []
    ],
    [
      "statements that keep failing at the leader alone",
      {
        n1: (state, look) =>
          all(
            withCounters({ statementErrors: look === "first" ? 1 : 9 }),
            merged({ looks: { count: 4, withNewErrors: 3 } })
          )(state),
        n2: restored,
        n3: restored
      },
      ["rqlite.writesFailed outage n1"]
    ],
    ["a larger database", { n3: withDatabase({ usedPages: 90 }) }, ["rqlite.diverged problem n3"]],
    [
      "a larger database before its VACUUM",
      { n3: all(withDatabase({ usedPages: 90 }), withHealth({ vacuums: true })) },
      []
    ],
    [
      "a PRAGMA that the others have lost",
      { n2: withDatabase({ foreignKeys: "1" }) },
      ["rqlite.settingsDiffer problem n2"]
    ],
    [
      "a PRAGMA on all nodes",
      Object.fromEntries(["n1", "n2", "n3"].map((id) => [id, withDatabase({ foreignKeys: "1" })])),
      ["rqlite.flagOverruled note n1,n2,n3"]
    ],
    ["other extensions", { n2: withDatabase({ extensions: ["vec"] }) }, ["rqlite.settingsDiffer problem n2"]],
    ["an unreadable database", { n2: withHealth({ database: undefined }) }, ["rqlite.databaseUnreadable problem n2"]],
    ["a restore that holds the leader up", { n1: withHealth({ isReady: false }) }, ["rqlite.notReady outage n1"]],
    [
      "snapshots that fail",
      { n2: all(withDatabase({ walBytes: 1e9 }), withCounters({ snapshotsFailed: 2 })) },
      ["rqlite.snapshotsFail note n2"]
    ],
    [
      "a stalled backup that blocks snapshots",
      { n2: all(withDatabase({ walBytes: 1e9 }), merged({ counters: blockedSnapshots })) },
      ["rqlite.snapshotsFail problem n2"]
    ],
    [
      "snapshots that fail in their last step",
      { n2: withHealth({ snapshotsUnfinished: 2 }) },
      ["rqlite.snapshotsFail problem n2"]
    ],
    ["a WAL that is missing at one look", { n2: once(withDatabase({ lacksWal: true })) }, ["rqlite.walLost note n2"]],
    [
      "automatic backups on one node",
      { n1: startedWith("-auto-backup", "b.json"), n2: startedWith(), n3: startedWith() },
      ["rqlite.settingsDiffer note n1"]
    ],
    ["a snapshot under way", { n2: withHealth({ snapshotsUnfinished: 1 }) }, []],
    [
      "a leader at a new Raft address",
      { n1: withHealth({ raftAddress: "new:4002" }), n2: cutFrom("n1") },
      ["rqlite.addressChanged problem n1", "rqlite.cannotForward problem n2"]
    ],
    [
      "a snapshot that is due, where most have failed",
      { n2: all(withDatabase({ walBytes: 5e6 }), withCounters({ snapshotsFailed: 3, snapshotsTaken: 1 })) },
      ["rqlite.snapshotsFail problem n2"]
    ],
    [
      "a snapshot that is due, where few have failed",
      { n2: all(withDatabase({ walBytes: 5e6 }), withCounters({ snapshotsFailed: 3, snapshotsTaken: 90 })) },
      []
    ],
    ["a snapshot that failed once", { n2: withCounters({ snapshotsFailed: 1 }) }, []],
    ["a node that was reaped and has come back", { n1: withCounters({ reaped: "anyNode" }) }, []],
    [
      "backups that fail",
      { n1: withCounters({ backups: { succeeded: 0, failed: 2 } }) },
      ["rqlite.backupsFail problem n1"]
    ],
    [
      "a node at a new Raft address",
      { n3: merged({ peerAddress: "new:4002", leader: undefined }) },
      ["n3 silent: staleAddress", "n3 unknown", "rqlite.addressChanged problem n3"]
    ],
    [
      "a local node that was removed",
      Object.fromEntries(["n2", "n3"].map((id) => [id, merged({ leader: "n2", members: leader.members.slice(1) })])),
      ["rqlite.notMember problem"]
    ]
  ])("%s", ([, changes, faults]) => assert.deepStrictEqual(faultsIn(read(changes)), faults))

  it.for([
    ["-fk", all(withHealth({ hasForeignKeys: true }), withDatabase({ foreignKeys: "1" })), all(), true],
    [
      "-fk",
      all(withHealth({ hasForeignKeys: true }), withDatabase({ foreignKeys: "1" })),
      withDatabase({ foreignKeys: "1" }),
      true
    ],
    ["-extensions-path", withDatabase({ extensions: ["vec"] }), all(), true],
    ["-auth", startedWith(), startedWith("-auth=a.json"), undefined]
  ])("only -fk and extensions may differ during a restart: %s", ([subject, n3, others, isJudgedLast]) => {
    const problems = read({ n1: others, n2: others, n3 }).findings.filter(({ level }) => level !== "note")
    assert.deepStrictEqual(
      problems.map((one) => [one.subject, one.isJudgedLast]),
      [[subject, isJudgedLast]]
    )
  })

  /** A first look at n1, which reaches no address of its list. */
  const surveyAlone = (more: Partial<RqliteState>) => {
    const members = leader.members.map((member) => Object.assign({}, member, { origin: undefined }))
    const links = new Map(members.map(({ id }) => [id, { cause: "refused", detail: "" } as const]))
    const last = { ...leader, leader: undefined, members, links, ...more }
    const origin = "http://new:4001"
    return {
      local: origin,
      answers: [{ origin, first: last, last, millisBetween: 600 }],
      silences: new Map(),
      remembered: []
    }
  }
  const alone = (more: Partial<RqliteState>) => resolved(judgeRqlite("default", surveyAlone(more)))

  it("does not take the view of a node that reaches no other for the cluster's", () => {
    const [cut, ...rest] = alone({ links: linksThat("timedOut") }).findings
    assert.deepInclude(cut, {
      code: "rqlite.isolated",
      level: "outage",
      impairs: "view",
      members: ["n2", "n3"]
    })
    assert.isEmpty(rest)
    assert.isEmpty(alone({ links: linksThat("refused") }).findings)
    const heard = alone({ links: linksThat("timedOut"), leader: "n2", hearsLeader: true }).findings
    assert.deepStrictEqual(
      heard.map(({ code, level, remedy }) => [code, level, remedy?.split(",")[0]]),
      [["rqlite.isolated", "problem", "n2 still leads"]]
    )
  })

  it("names the cause where nodes answer, and have no leader because they cannot connect", () => {
    const detail =
      "tls: failed to verify certificate: x509: certificate has expired or is not yet valid: current time 12:00"
    const lost = merged({ leader: undefined })
    const [found] = read({
      n1: all(lost, merged({ links: linksThat("certificate", detail) })),
      n2: lost,
      n3: lost
    }).findings
    assert.deepInclude(found, {
      level: "problem",
      summary: `n1 has no connection to n2 at ${leader.members[1]?.peerAddress} and n3 at ${leader.members[2]?.peerAddress} (x509: certificate has expired or is not yet valid)`
    })
  })

  it("looks for a node's URL only on a host that it has to itself", () => {
    const members = leader.members.map((member) =>
      Object.assign({}, member, member.id === "n1" ? {} : { origin: undefined })
    )
    assert.deepStrictEqual(
      [...guessOrigins(clusterView(surveyAlone({ members }))).keys()],
      version === "rqlite-8" ? ["http://127.0.0.2:4001", "http://127.0.0.3:4001"] : []
    )
  })

  it("asks the nodes that a new node joins whether they list it", () => {
    const node = startedWith("-join", "a:4002,b:4002")({ ...leader, leader: undefined, members: [] })
    assert.deepStrictEqual(
      [...guessOrigins(clusterView(surveyAlone(node)))],
      ["a", "b"].map((host) => [`http://${host}:4001`, leader.peerAddress])
    )
  })

  const single = { members: leader.members.slice(0, 1), leader: "n1", links: new Map() }
  it.for<[string, Change, ReadonlyArray<string>]>([
    ["is meant to be", startedWith("-bootstrap-expect", "1"), []],
    ["should have two others", startedWith("--bootstrap-expect", "3"), ["rqlite.alone problem n1"]],
    [
      "follows another cluster's leader",
      all(merged({ leader: "n2" }), withHealth({ leaderAddress: "n2:4002" })),
      ["no leader", "rqlite.alone problem n1"]
    ],
    [
      "has moved",
      all(cutFrom("n1"), withHealth({ raftAddress: "new:4002" }), merged({ looks: { count: 4, withNewErrors: 0 } })),
      ["rqlite.addressChanged problem n1"]
    ]
  ])("a single node that %s", ([, change, faults]) =>
    assert.deepStrictEqual(faultsIn(alone(change({ ...leader, ...single }))), faults)
  )

  it("says what a node that has not joined is waiting for, and shows no password", () => {
    assert.match(
      whyNotJoined(startedWith("-join-as=bob", "-join=a:1,b:1", "-bootstrap-expect=3")(leader)),
      /\(-join=a:1,b:1 -bootstrap-expect=3\)/
    )
    assert.notMatch(whyNotJoined(startedWith("-join", "http://bob:secret@a:1")(leader)), /bob|secret/)
  })

  it("has nodes that swapped their addresses neither join nor swap their ids", () => {
    const { health, ...rest } = Effect.runSync(decodeStatus("", status))
    const raftAddress = leader.members[1]?.peerAddress
    const { peerAddress } = stateOf({ ...rest, health: { ...health, raftAddress } }, nodes, counters)
    assert.deepStrictEqual(
      read({
        n1: merged({ peerAddress, leader: "n3" }),
        n2: "refused",
        n3: merged({ leader: "n3" })
      }).findings.map(({ code, remedy }) => [code, remedy?.split(";")[0]]),
      [["rqlite.addressChanged", "keep the data directories"]]
    )
  })

  it("tells a node that has only another id from one that has moved", () => {
    const { findings } = alone({ id: "other" })
    assert.deepInclude(
      findings.find(({ code }) => code === "rqlite.idChanged"),
      { remedy: "keep its data, and restart it with the id n1" }
    )
  })

  it.for<[string, Partial<RqliteState>, string]>([
    ["addresses", { peerAddress: "new:4002" }, "rqlite.addressChanged"],
    ["ids", { id: "new:4002", peerAddress: "new:4002" }, "rqlite.notMember"]
  ])("keeps the data of nodes that all have new %s, and explains every silence", ([, more, code]) => {
    const { findings, groups } = alone(more)
    assert.deepStrictEqual(
      findings.map((one) => [one.code, one.cause, one.members]),
      [[code, "staleAddress", ["n1", "n2", "n3"]]]
    )
    assert.match(findings[0]?.remedy ?? "", /^keep (the|every) data director/)
    assert.include(groups[0]?.recovery, "peers.json")
  })

  it.each([{ reaped: "anyNode" }, { hasLetLeave: true }])("names a voter's removal by %o", (sign) => {
    const members = leader.members.slice(0, 2)
    const survey = surveyOf(members, ({ id, peerAddress }) => ({ ...leader, id, peerAddress, members }), {
      n1: withCounters(sign)
    })
    assert.deepStrictEqual(
      judgeRqlite("default", survey).findings.map(({ code }) => code),
      ["rqlite.reaped"]
    )
  })

  it("keeps a link's cause when a later, shorter look times out", () => {
    const before = { ...leader, links: linksThat("certificate") }
    const late = new Map(
      [...nodes].map(([id, node]) => [id, Object.assign({}, node, { reachable: false, detail: "i/o timeout" })])
    )
    const linkAfter = (state?: RqliteState) =>
      stateOf(Effect.runSync(decodeStatus("", status)), late, counters, state).links.get("n2")
    assert.include(linkAfter(), { cause: "timedOut" })
    assert.include(linkAfter(before), { cause: "certificate" })
  })

  it("does not call a node moved that has only changed its URL", () => {
    const last = { ...leader, id: "n3", peerAddress: leader.members[2]?.peerAddress }
    const { members } = clusterView({
      local: "http://n1",
      answers: [{ origin: "http://old", first: last, last }],
      silences: new Map([[present(leader.members[2]?.origin), { cause: "refused", detail: "" }]]),
      remembered: []
    })
    assert.deepInclude(members[2], { movedTo: undefined, announcedSilence: { cause: "refused", detail: "" } })
  })

  it("says to replace a node only if a quorum remains without it", () => {
    const n3 = withCounters({ statementErrors: 1 })
    assert.include(read({ n3 }).findings[0]?.remedy, "replace n3")
    assert.notInclude(read({ n2: "refused", n3 }).findings[0]?.remedy, "replace n3")
  })

  it("does not blame the network for dead connections to a leader that has restarted", () => {
    const link = { cause: "unknown", detail: "write protobuf bytes: write tcp: write: broken pipe" } as const
    const { findings } = read({ n2: merged({ links: new Map([["n1", link]]) }) })
    assert.match(findings[0]?.remedy ?? "", /check again, or restart/)
  })

  it("calls it an outage when a voter's Raft address leads the others to themselves", () => {
    const members = leader.members.map((member, index) =>
      Object.assign({}, member, {
        origin: `http://10.0.0.${index + 1}:4001`,
        peerAddress: index === 0 ? "localhost:4002" : `10.0.0.${index + 1}:4002`
      })
    )
    const stateFor = ({ id, origin, peerAddress }: (typeof members)[number]) => ({
      ...leader,
      id,
      peerAddress,
      members: members.with(0, { ...present(members[0]), origin })
    })
    const survey = surveyOf(members, stateFor, {})
    assert.deepStrictEqual(faultsIn(resolved(judgeRqlite("default", survey))), ["rqlite.wrongAddress outage n1"])
  })

  it.each([
    [50, "current"],
    [40, "unknown"]
  ])("judges a node with a new id, at entry %d of 50, by its log", (index, state) => {
    const { groups } = read({ n1: at(50), n2: at(50), n3: all(at(index), merged({ id: "other" })) })
    assert.strictEqual(groups[0]?.copies[2]?.state, state)
  })

  it.each([
    [[], ["rqlite.peerCertificateHost problem n3"]],
    [["-node-no-verify"], []],
    [["-node-verify-server-name", "rqlite"], []]
  ])("judges a peer certificate for another host by the flags %o", (flags, faults) => {
    const members = leader.members.map((member) => Object.assign({}, member, { peerOrigin: `https://${member.id}` }))
    const survey = surveyOf(
      members,
      ({ id, peerAddress }) => startedWith(...flags)({ ...leader, id, peerAddress, members }),
      {}
    )
    const leaf = { fromMillis: 0, toMillis: 1e12, to: "", signer: "ca", isForOtherHost: true }
    assert.deepStrictEqual(
      faultsIn(judgeRqlite("default", { ...survey, peerChains: new Map([["https://n3", [leaf]]]) })),
      faults
    )
  })

  it("says how to repair a database that cannot be queried", () => {
    const { findings } = read({ n2: withHealth({ database: undefined }) })
    assert.match(findings[0]?.remedy ?? "", /restart it.*replace n2/)
  })

  const cannotForward = ["rqlite.cannotForward problem n2,n3"]
  it.for<[string, string, number, ReadonlyArray<string>]>([
    ["still sends heartbeats", "80.5ms", 4, ["n1 silent: refused", "n1 unknown", ...cannotForward]],
    ["has stopped", "1.2s", 4, ["n1 down", "n1 silent: refused", "no leader"]],
    ["may have just stopped", "80.5ms", 0, ["n1 down", "n1 silent: refused", "no leader"]]
  ])("a leader that no node can connect to, and that %s", ([, contact, count, faults]) => {
    const body = status.replace('"last_contact":0', `"last_contact":"${contact}"`)
    const follower: Change = ({ id, peerAddress, ...before }) => ({
      ...stateOf(Effect.runSync(decodeStatus("", body)), nodes, counters, {
        ...before,
        id,
        looks: { count, withNewErrors: 0 }
      }),
      id,
      peerAddress,
      links: new Map([["n1", { cause: "refused", detail: "" }]])
    })
    assert.deepStrictEqual(faultsIn(read({ n1: "refused", n2: follower, n3: follower })), faults)
  })

  it("does not call a node down whose Raft port answers with a certificate that the others refuse", () => {
    const last = {
      ...leader,
      leader: undefined,
      members: leader.members.map((member) => Object.assign({}, member, { origin: undefined })),
      links: new Map([
        ["n2", { cause: "certificate", detail: "" }],
        ["n3", { cause: "refused", detail: "" }]
      ] as const)
    }
    const answers = [{ origin: "http://n1", first: last, last }]
    const { members } = clusterView({ local: "http://n1", answers, silences: new Map(), remembered: [] })
    assert.deepStrictEqual(
      members.map(({ state }) => state),
      ["current", "cutOff", "down"]
    )
  })
})
