import { etcd } from "../../../src/engines/etcd/engine.ts"
import type { Suite } from "../Suite.ts"
import {
  inCluster,
  inEachState,
  inEachSurvey,
  reorder,
  setPair,
  sharedEdits,
  withExpiringCertificate,
  withPeerCertificate
} from "./raftEdits.ts"

const healthy = (edit: Parameters<typeof inCluster>[0]) => ["etcd/healthy", inCluster(edit)] as const
const withMetrics = (fields: object) =>
  healthy(({ change, other }) => change(other, ({ metrics }) => Object.assign(metrics, fields)))
const slowSyncs = { count: 39, slow: 9, stalled: 9 }

/** A member is silent, and the leader's failures to send it a snapshot go from one count to the other. */
const behindTheLog = (state: string, ...failures: ReadonlyArray<number>) =>
  healthy(({ other, silence, survey }) => {
    const [before, after] = failures.map((count) => ({
      receivedBytes: [],
      failedSnapshots: [[other.id, count]]
    }))
    silence(other, "timedOut")
    survey.leaderReport = { committed: 9, before, after, members: { [other.id]: { match: 0, state } } }
  })

const atPeerPort = (state: string) =>
  healthy(({ cut, members, other, silence, survey }) => {
    cut(members, other)
    silence(other, "timedOut")
    survey.peerPorts = [[other.id, { state }]]
  })

/** The followers' probes of each other have failed, and watching their link had this result. */
const withFailedProbes = (isUp: boolean | undefined) =>
  healthy(({ change, leader, members, survey }) => {
    const followers = members.filter((member) => member !== leader)
    const ids = followers.map(({ id }) => id)
    change(followers, ({ metrics }) => Object.assign(metrics, { uptimeSeconds: 50, probes: ids.map((id) => [id, 9]) }))
    survey.watchedLinks = isUp === undefined ? [] : [{ ids, isUp }]
  })

export const etcdSuite: Suite = {
  kind: etcd,
  folders: ["etcd"],
  reorder,
  withExpiringCertificate,
  withoutRight: {
    "the role root": inEachSurvey(({ data }) => Object.assign(data ?? {}, { hashes: [] })),
    "the right to read keys": (answers) => {
      inEachSurvey(({ data }) => Object.assign(data ?? {}, { hashes: [] }))(answers)
      inEachState((state) => (state.revision = null))(answers)
    }
  },
  edits: {
    ...sharedEdits("etcd"),
    "data-in-tmp": ["etcd/healthy", inEachSurvey(({ data }) => (data.flags[0][1]["data-dir"] = "/tmp/etcd"))],
    "no-fsync": ["etcd/healthy", inEachSurvey(({ data }) => (data.flags[0][1]["unsafe-no-fsync"] = "on"))],
    "no-fsync-in-the-environment": withMetrics({ syncs: { count: 0, slow: 0, stalled: 0 }, loggedBytes: 688 }),
    "peer-certificate-lacks-usage": ["etcd/healthy-with-peer-tls", withPeerCertificate(() => ({ lacksUsage: true }))],
    "peer-certificate-of-another-ca": ["etcd/healthy-with-peer-tls", withPeerCertificate(() => ({ signer: "other" }))],
    "peer-certificate-not-valid-yet": [
      "etcd/healthy-with-peer-tls",
      withPeerCertificate(({ atMillis }) => ({ fromMillis: atMillis + 60_000 }))
    ],
    "peer-port-with-tls": atPeerPort("otherScheme"),
    "waits-for-a-quorum": atPeerPort("answers"),
    "followers-lost-their-link": withFailedProbes(false),
    "followers-have-their-link-again": withFailedProbes(true),
    "followers-link-was-not-watched": withFailedProbes(undefined),
    "near-the-quota": healthy(({ change, other }) =>
      change(other, ({ status }) => Object.assign(status, { sizeBytes: 8e6, usedBytes: 8e6 }))
    ),
    "few-descriptors": withMetrics({ descriptorShare: 0.95 }),
    "slow-syncs-now": withMetrics({ syncs: slowSyncs, laterSyncs: { count: 40, slow: 10, stalled: 10 } }),
    "slow-syncs-in-the-past": withMetrics({ syncs: slowSyncs, laterSyncs: slowSyncs }),
    "snapshots-fail-now": behindTheLog("StateProbe", 5, 6),
    "snapshots-failed-in-the-past": behindTheLog("StateProbe", 5, 5),
    "snapshot-on-its-way": behindTheLog("StateSnapshot", 0, 0),
    "apply-backlog": healthy(({ change, leader, members }) => {
      change(members, ({ log }) => Object.assign(log, { committed: 9000, applied: 9000 }))
      change(leader, ({ log }) => (log.applied = 10))
    }),
    "leader-defragmenting": healthy(({ change, leader }) =>
      change(leader, (state) => {
        Object.assign(state, { status: null, log: null, revision: null, isConfirmed: null, version: null })
        state.metrics.isDefragmenting = true
      })
    ),
    "repeated-elections": healthy(({ change, members }) =>
      change(members, (state, look) => {
        state.isConfirmed = false
        state.metrics.leaderChanges = 24
        state.log.term = look === "first" ? 30 : 31
      })
    ),
    "only-a-minority-answers": healthy(({ change, cut, members, silence, survey }) => {
      const rest = members.filter(({ origin }) => origin !== survey.local)
      cut(members, rest)
      change(members, (state) => Object.assign(state, { leader: null, isConfirmed: false }))
      for (const member of rest) silence(member, "timedOut")
    }),
    "other-hash": healthy(
      ({ other, survey: { data } }) =>
        (data.hashes = setPair(data.hashes, other.id, { ...data.hashes[0][1], value: "1" }))
    ),
    "gateway-fails": healthy(({ other, survey }) => survey.data.brokenGateways.push(other.origin)),
    "voter-without-a-vote": healthy(({ change, other }) => change(other, (state) => (state.lacksVote = true))),
    downgrade: healthy(({ change, members }) => change(members, ({ status }) => (status.downgradeTo = "3.6.0"))),
    "new-member-of-another-cluster": [
      "etcd/member-added-and-never-started",
      inEachSurvey(({ peerPorts }) => Object.assign(peerPorts[0][1], { state: "answers", clusterId: "1" }))
    ],
    "runs-beside-its-former-cluster": [
      "etcd/forced-to-start-alone",
      inEachSurvey(({ data }) => {
        data.flags[0][1]["force-new-cluster"] = "off"
        for (const [, port] of data.ports) Object.assign(port, { state: "answers", members: null })
      })
    ],
    "forced-flag-left-on-a-member": [
      "etcd/healthy",
      inEachSurvey(({ data }) => (data.flags[0][1]["force-new-cluster"] = "on"))
    ]
  }
}
