import { assert, describe, it } from "@effect/vitest"

import { readEtcdMetrics } from "../../../../src/engines/etcd/core/etcdMetrics.ts"
import { stateOf, withoutStatus } from "../../../../src/engines/etcd/core/EtcdState.ts"
import type { EtcdState } from "../../../../src/engines/etcd/EtcdSurvey.ts"
import type { PeerPort } from "../../../../src/engines/raft/RaftSurvey.ts"
import { type Changes, faultsIn, once, surveyOf } from "../../../support/inspections.ts"
import { present } from "../../../support/present.ts"
import { everywhere, readEtcd, recordedEtcd, withMetrics, withStatus } from "../../../support/recordedEtcd.ts"

const withLog = (committed: number, applied: number) => (state: EtcdState) => ({
  ...state,
  log: { term: 2, committed, applied }
})
const merged = (more: Partial<EtcdState>) => (state: EtcdState) => ({ ...state, ...more })
const unconfirmed = merged({ isConfirmed: false, revision: undefined })
describe.for(["etcd-3.4", "etcd-3.7"])("on recorded answers of %s", (version) => {
  const { alarms, members, metricLines, metrics, n1, n2, n3, read, status, surveyWith } = recordedEtcd(version)
  const alone = (state: EtcdState) => ({
    ...state,
    leader: state.id,
    members: members.filter(({ id }) => id === state.id)
  })
  const withN3 = (more: object) =>
    merged({
      members: members.map((member) => (member.id === n3 ? Object.assign({}, member, more) : member))
    })
  const cutFromN3 = merged({ links: new Map([[n3, { cause: "unknown", detail: "" }]]) })

  const learning = (flags: string) => (state: EtcdState) =>
    stateOf(
      present(state.status),
      { members, metrics: { ...readEtcdMetrics(["", flags, ...metricLines].join("\n")), id: state.id } },
      { isConfirmed: true, revision: 2 }
    )

  it("counts no vote for a listed voter whose metrics call it a learner, unless it leads", () => {
    const reading = read({
      n1: learning("etcd_server_is_learner 1\netcd_server_is_leader 1"),
      n3: learning("etcd_server_is_learner 1\netcd_server_is_leader 0")
    })
    assert.deepStrictEqual(
      reading.groups[0]?.copies.map(({ canLead }) => canLead),
      [true, true, false]
    )
    assert.deepStrictEqual(
      faultsIn(reading).filter((fault) => !fault.includes("linkDown")),
      ["etcd.noVote problem n3"]
    )
  })

  it.for<[string, Changes<EtcdState>, ReadonlyArray<string>]>([
    ["a follower while a majority serves reads", { n2: unconfirmed }, ["n2"]],
    ["no follower if only a minority serves reads", { n2: unconfirmed, n3: unconfirmed }, []],
    ["no leader", { n1: unconfirmed }, []],
    ["a follower that knows no leader", { n2: merged({ isConfirmed: false, leader: undefined }) }, ["n2"]]
  ])("marks the failed reads of %s", ([, changes, expected]) => {
    const failing = read(changes).groups[0]?.copies.filter(({ failsReads }) => failsReads === true)
    assert.deepStrictEqual(
      failing?.map(({ member }) => member),
      expected
    )
  })

  const withQuota = (bytes: number) => (state: EtcdState) =>
    withN3({ isVoter: false })(withMetrics({ quotaBytes: bytes })(state))

  it.each([
    ["a smaller", 1e6, ["--quota-backend-bytes"]],
    ["a larger", 9e9, undefined]
  ])("says whether a learner with %s quota differs in what matters", (_, quotaBytes, expected) => {
    const { groups } = read({ ...everywhere(withQuota(8e9)), n3: withQuota(quotaBytes) })
    assert.deepStrictEqual(groups[0]?.copies.find(({ canLead }) => !canLead)?.differsIn, expected)
  })

  const syncsOf = (count: number) => {
    const histogram = ['bucket{le="0.256"} 30', 'bucket{le="1.024"} 30', `count ${count}`]
    const lines = histogram.map((line) => `etcd_disk_wal_fsync_duration_seconds_${line}`)
    return readEtcdMetrics(["", ...lines, ...metricLines].join("\n"))?.syncs
  }

  it("counts on no member whose syncs often outlast an election timeout", () => {
    const { findings } = read({ n3: withMetrics({ syncs: syncsOf(39), laterSyncs: syncsOf(40) }) })
    assert.deepStrictEqual(
      findings.map(({ code, impairs, level, members: named }) => [code, level, impairs, named]),
      [["etcd.slowDisk", "problem", "copy", ["n3"]]]
    )
  })

  it.each([
    ["quick ones have followed", { count: 45, slow: 9 }, "note"],
    ["a quick one has followed, as under few writes", { count: 40, slow: 9 }, "note"],
    ["nothing is written", { count: 39, slow: 9 }, "note"],
    ["another slow one has followed", { count: 45, slow: 10 }, "problem"]
  ])("judges slow syncs after which %s", (_, later, level) => {
    const { findings } = read({
      n3: (state) => {
        const metrics = { ...state.metrics, syncs: { count: 39, slow: 9, stalled: 9 } }
        return { ...state, metrics: { ...metrics, laterSyncs: { ...later, stalled: later.slow } } }
      }
    })
    assert.deepStrictEqual(
      findings.map((finding) => [finding.code, finding.level, finding.impairs]),
      [["etcd.slowDisk", level, level === "note" ? undefined : "copy"]]
    )
  })

  it.each([
    ["keepsUp", ["n3 silent: timedOut"]],
    ["snapshotsFail", ["etcd.awaitsSnapshot problem n3", "n3 behind", "n3 silent: timedOut"]],
    ["lags", ["etcd.stalled problem n3", "n3 behind", "n3 silent: timedOut"]],
    ["getsSnapshot", ["etcd.awaitsSnapshot problem n3", "n3 behind", "n3 silent: timedOut"]]
  ])("takes the leader's word that a silent member %s", (word, expected) => {
    const counted = (bytes: number, failures: number) => ({
      receivedBytes: new Map([[n3, bytes]]),
      failedSnapshots: new Map([[n3, failures]])
    })
    const reading = readEtcd({
      ...surveyWith({ n3: "timedOut" }),
      leaderReport: {
        committed: 10,
        before: counted(1, 0),
        after: counted(2, word === "snapshotsFail" ? 1 : 0),
        members: {
          [n3]: { match: word === "keepsUp" ? 10 : 9, state: word === "getsSnapshot" ? "StateSnapshot" : "" }
        }
      }
    })
    assert.deepStrictEqual(faultsIn(reading), expected)
  })

  it.each([
    ["serves the others' reads", merged({}), "current"],
    ["serves none", unconfirmed, "unknown"]
  ])("judges a silent leader that %s", (_, change, state) => {
    const { groups } = read({ n1: "login", n2: change, n3: change })
    assert.strictEqual(groups[0]?.copies[0]?.state, state)
  })

  it.each([
    ["while reads fail and the term rises", unconfirmed, 3, true],
    ["not while the term stays", unconfirmed, 2, false],
    ["not once the cluster has settled", merged({}), 3, false]
  ])("points to repeated elections %s", (_, change, term, isShown) => {
    const { findings } = read(
      everywhere((state, look) => ({
        ...withMetrics({ leaderChanges: 24 })(change(state)),
        log: { ...state.log, term: look === "first" ? 2 : term }
      }))
    )
    assert.strictEqual(
      findings.some(({ code }) => code === "etcd.elections"),
      isShown
    )
  })

  it("calls it a problem when the leader is defragmenting, which stops the renewal of leases", () => {
    const defragmenting = withoutStatus({ ...metrics, id: n1, isLeader: true, isDefragmenting: true }, members)
    assert.include(faultsIn(read({ n1: () => defragmenting })), "etcd.defragmenting problem n1")
  })

  it("blames the disk for a former leader that is connected, and stays in its term", () => {
    const stuck = merged({ leader: n3, isConfirmed: false, log: { term: 1, committed: 1, applied: 1 } })
    const { findings } = read({ n3: stuck })
    assert.deepStrictEqual(
      findings.map(({ code, members: named, remedy }) => [code, named, remedy?.split(";")[0]]),
      [["etcd.stalled", ["n3"], "check its disk"]]
    )
  })

  it("does not blame the disk for a member that has given its leader up, though its connections still count", () => {
    const cut = merged({ leader: undefined, isConfirmed: false, log: { term: 1, committed: 1, applied: 1 } })
    assert.deepStrictEqual(faultsIn(read({ n3: cut })), ["n3 cutOff"])
  })

  it("blames the network for a member that has lost the leader and every connection", () => {
    const down = { cause: "unknown", detail: "" } as const
    const links = new Map([n1, n2].map((id) => [id, down]))
    const { findings } = read({ n3: merged({ leader: undefined, isConfirmed: false, links }) })
    assert.deepStrictEqual(
      findings.map(({ code, members: named }) => [code, named]),
      [["etcd.linkDown", ["n3"]]]
    )
    assert.match(findings[0]?.remedy ?? "", /^check the firewall and the network between its peer address/)
  })

  it.for(["n1", "n3"])("names the link to the leader that %s counts as down", (end) => {
    const links = new Map([[end === "n1" ? n3 : n1, { cause: "unknown", detail: "" }]])
    const lost = { leader: undefined, isConfirmed: false }
    const { findings } = read(
      end === "n1"
        ? { n1: merged({ links }), n3: merged(lost) }
        : { n3: merged({ ...lost, links: new Map([...links, [n2, "up"]]) }) }
    )
    assert.deepStrictEqual(
      findings.map(({ summary }) => summary),
      ["n3 runs, but has no connection to n1, so it does not follow the leader"]
    )
  })

  it.for<[string, Changes<EtcdState>, ReadonlyArray<string>]>([
    ["a healthy cluster", {}, []],
    [
      "steady writes",
      everywhere((state, look) => (look === "first" ? withLog(20, 18)(state) : withLog(30, 25)(state))),
      []
    ],
    ["NOSPACE", everywhere(withStatus({ alarms })), ["etcd.noSpace outage n1"]],
    ["CORRUPT", everywhere(withStatus({ alarms: [{ member: n2, alarm: "CORRUPT" }] })), ["etcd.corrupt outage n2"]],
    [
      "an alarm that only a member without a leader remembers",
      { n3: (state) => ({ ...withStatus({ alarms })(state), leader: undefined }) },
      ["n3 cutOff"]
    ],
    ["95% of the quota in use", { n2: withStatus({ sizeBytes: 1e6, usedBytes: 1e6 }) }, ["etcd.nearQuota problem n2"]],
    ["95% of the quota, mostly free pages", { n2: withStatus({ sizeBytes: 1e6 }) }, ["etcd.nearQuota note n2"]],
    ["no quota", everywhere((state) => withMetrics({ quotaBytes: -1 })(withStatus({ sizeBytes: 1e12 })(state))), []],
    ["a leader that cannot commit", everywhere(unconfirmed), ["etcd.noCommit outage n1"]],
    [
      "a follower that hears the leader and is not heard",
      { n2: unconfirmed },
      ["etcd.stalled problem n2", "n2 cutOff"]
    ],
    ["a read that failed once, with no time for another", { n2: once(unconfirmed) }, ["n2 behind"]],
    ["a cut between followers", { n2: cutFromN3 }, ["etcd.linkDown note n2,n3"]],
    ["a lower revision", { n2: merged({ revision: 1 }) }, ["etcd.diverged problem n2"]],
    ["a higher revision", { n2: merged({ revision: 9 }) }, ["etcd.diverged problem n2"]],
    [
      "a revision that was read earlier",
      { n2: (state, look) => ({ ...state, revision: look === "first" ? 1 : 2 }) },
      []
    ],
    [
      "a backlog at the leader",
      { ...everywhere(withLog(9000, 9000)), n1: withLog(9000, 10) },
      ["etcd.applyBacklog outage n1", "n1 behind"]
    ],
    ["few descriptors", { n3: withMetrics({ descriptorShare: 0.95 }) }, ["etcd.descriptors problem n3"]],
    ["slow syncs", { n3: withMetrics({ syncs: { count: 1000, slow: 20, stalled: 5 } }) }, ["etcd.slowDisk note n3"]],
    [
      "mostly slow syncs",
      {
        n3: withMetrics({
          syncs: { count: 30, slow: 20, stalled: 2 },
          laterSyncs: { count: 32, slow: 22, stalled: 2 }
        })
      },
      ["etcd.slowDisk problem n3"]
    ],
    [
      "a member that reaches no other, and neither do we",
      {
        n1: merged({ leader: undefined, isConfirmed: false, links: new Map() }),
        n2: "timedOut",
        n3: "timedOut"
      },
      ["etcd.isolated outage n2,n3", "n2 down", "n2 silent: timedOut", "n3 down", "n3 silent: timedOut", "no leader"]
    ],
    ["a downgrade", everywhere(withStatus({ downgradeTo: "3.6.0" })), ["etcd.downgrading note"]],
    ["two versions", { n3: merged({ version: "3.5.0" }) }, ["etcd.mixedVersions note"]],
    ["a learner that has caught up", everywhere(withN3({ isVoter: false })), ["etcd.learner note n3"]],
    [
      "a member that is defragmenting",
      { n3: (state) => withoutStatus({ ...state.metrics, isLeader: false, isDefragmenting: true }, members) },
      ["etcd.defragmenting note n3", "n3 unknown"]
    ],
    ["a member with another cluster id", { n3: merged({ clusterId: "1" }) }, ["n3 down", "n3 silent: otherCluster"]],
    [
      "--force-new-cluster on the local member",
      { n1: alone, n2: merged({ leader: n2 }), n3: merged({ leader: n2 }) },
      ["n1 down", "n1 silent: otherCluster"]
    ],
    ["a member that announces another's URL", { n3: merged({ id: n2 }) }, ["n3 silent: staleAddress", "n3 unknown"]],
    [
      "a quorum behind certificates that we refuse",
      { n2: "certificate", n3: "certificate" },
      ["n2 silent: certificate", "n2 unknown", "n3 silent: certificate", "n3 unknown"]
    ],
    [
      "a survivor without a leader",
      {
        n1: merged({ leader: undefined, isConfirmed: false, links: new Map() }),
        n2: "refused",
        n3: "timedOut"
      },
      ["n2 down", "n2 silent: refused", "n3 down", "n3 silent: timedOut", "no leader"]
    ]
  ])("%s", ([, changes, faults]) => assert.deepStrictEqual(faultsIn(read(changes)), faults))

  const added = (more: Partial<EtcdState>, port?: PeerPort) => {
    const { members: listed } = withN3({ name: n3, origin: undefined })({ members } as EtcdState)
    const survey = surveyOf(
      members.slice(0, 2),
      ({ id }) => ({
        ...stateOf(
          { ...status, id, leader: n1 },
          { members: listed, metrics: undefined },
          { isConfirmed: true, revision: 2 }
        ),
        ...more
      }),
      {},
      new Map(port && [[n3, port]])
    )
    return readEtcd(survey)
      .findings.map(({ code, remedy, summary }) => `${code} ${summary}; ${remedy}`)
      .join("\n")
  }

  it("tells by its peer port whether a new member has started, and in which cluster", () => {
    assert.match(added({}), /^etcd.notStarted .*at https?:.*where no etcd peer answers from here/)
    assert.match(
      added({}, { state: "answers", clusterId: status.clusterId }),
      /^etcd.notStarted .*where a node answers, and has not joined/
    )
    assert.match(added({}, { state: "answers", clusterId: "1" }), /^etcd.clusterIdMismatch .*$/)
  })

  it("allows that the node at a new member's peer address is an old member under another name", () => {
    const finding = added({}, { state: "answers", clusterId: status.clusterId })
    assert.notInclude(finding, "runs")
    assert.match(finding, /leads to another member.*member remove/)
    assert.notInclude(added({}, { state: "refused" }), "another member")
  })

  const remedyAt = (peerAddress: string) => {
    const started = [n1, n2].map((id) => ({
      id,
      name: `m${id}`,
      isVoter: true,
      peerAddress: `h${id}:2380`,
      origin: `http://h${id}:2379`
    }))
    const state = { members: [...started, { id: n3, name: n3, isVoter: true, peerAddress }], metrics }
    const read = { isConfirmed: true, revision: 2 }
    const survey = surveyOf(started, ({ id }) => stateOf({ ...status, id, leader: n1 }, state, read), {})
    return readEtcd(survey).findings[0]?.remedy
  }

  it("notices a new member's peer URL at the clients' port", () => {
    assert.include(remedyAt("new:2379"), "that port for clients")
    assert.notInclude(remedyAt("new:2380"), "that port for clients")
  })

  it("allows that a new member was started and has exited", () =>
    assert.include(added({}, { state: "refused" }), "if it exits, read its log"))

  it("offers to remove a member only while there is a quorum", () => {
    assert.include(added({}), "member remove")
    assert.notMatch(added({ leader: undefined }), /member (remove|update)/)
  })

  it("names a peer address at which a running member does not listen", () =>
    assert.deepStrictEqual(faultsIn(read({ n3: merged({ leader: undefined }) }, false, { state: "refused" })), [
      "etcd.peerPortClosed problem n3",
      "n3 cutOff"
    ]))

  it("names it too while that member works over the connections that it opens", () =>
    assert.include(faultsIn(read({ n2: cutFromN3 }, false, { state: "refused" })), "etcd.peerPortClosed problem n3"))

  it("does not advise replacing a corrupt member that has been removed", () => {
    const [finding] = read(everywhere(withStatus({ alarms: [{ member: "abc", alarm: "CORRUPT" }] }))).findings
    assert.match(finding?.remedy ?? "", /^that member has been removed.*alarm disarm$/)
  })

  const hidden = { n2: "refused", n3: "timedOut" } as const
  it.for<[string, Changes<EtcdState>, ReadonlyArray<string>]>([
    ["the others, if the one that answers works and reaches them", hidden, ["n2", "n3"]],
    ["no member that it does not reach", { ...hidden, n1: merged({ links: new Map([[n2, "up"]]) }) }, ["n2"]],
    ["nobody while no read is confirmed", { ...hidden, n1: unconfirmed }, []],
    ["nobody while a second member answers", { n3: "timedOut" }, []],
    ["no member that has refused the login", { ...hidden, n2: "login" }, ["n3"]]
  ])("takes for out of reach %s", ([, changes, names]) =>
    assert.deepStrictEqual(
      read(changes).members.flatMap(({ isOutOfReach, name }) => (isOutOfReach === true ? [name] : [])),
      names
    )
  )

  it.for<[string, Changes<EtcdState>, boolean]>([
    ["the others can elect a leader", {}, true],
    ["they do not reach each other", { n2: cutFromN3 }, false],
    ["no quorum is left", { n2: "refused" }, false]
  ])("says whether a failover is coming when the leader is dead and %s", ([, changes, isComing]) => {
    const bereft = merged({ isConfirmed: false, links: new Map([[n1, { cause: "unknown", detail: "" }]]) })
    const { groups } = read({ n1: "refused", n2: bereft, n3: bereft, ...changes })
    assert.strictEqual(groups[0]?.isFailingOver === true, isComing)
  })

  it("says that a database is over a lowered quota, and advises the quota of the others", () => {
    const lowered = withMetrics({ quotaBytes: 2 ** 19 })
    const grown = withStatus({ sizeBytes: 6e5, usedBytes: 6e5 })
    const finding = read({ n2: (state) => lowered(grown(state)) }).findings.find(
      ({ code }) => code === "etcd.nearQuota"
    )
    assert.include(finding?.summary, "the database of n2 has reached its quota")
    assert.strictEqual(finding?.remedy, "restart n2 with the larger --quota-backend-bytes of n1 and n3")
  })

  it("gives the size of each database and its quota", () =>
    assert.deepStrictEqual(read({}).members[0]?.storage, {
      usedBytes: status.sizeBytes,
      limitBytes: 2 ** 20
    }))

  it("names a peer port whose scheme is not that of its URL", () =>
    assert.deepStrictEqual(faultsIn(read({ n3: "timedOut" }, false, { state: "otherScheme" })), [
      "etcd.peerScheme problem n3",
      "n3 silent: timedOut",
      "n3 unknown"
    ]))

  it("names a deposed leader that does not know it yet", () => {
    const { groups } = read({
      n3: merged({ leader: n3, log: { term: 1, committed: 1, applied: 1 }, isConfirmed: false })
    })
    assert.strictEqual(groups[0]?.leader, "n1")
    assert.deepInclude(groups[0]?.copies[2], { state: "cutOff", follows: "n3" })
  })
})
