/** For each rule about the agents: facts on which it fires, and what it then says. */

const agents = { self: "n1", rejected: [], gone: [], unread: [], atOtherCluster: [], doubled: [] }
const gone = (fields) => ({ ...agents, gone: [{ id: "n2", unwatched: [], ...fields }] })
const operation = { node: "n2", command: "coterie decommission n2", blockers: [] }
const reads = { behind: [], missing: [], surplus: [], groupsMax: 2 }
const slots = { waits: [], largeKeySlots: [], lostPins: [] }
const shards = { failedMoves: [], runningMoves: [] }
const move = { shard: 7, source: "a", target: "b" }
const planned = (plan) => ({
  ...shards,
  last: { snapshot: { shards: {} }, plan: { balance: {}, moves: [], ...plan } }
})
const held = (reason) => ({ ...shards, hold: { reason, sweeps: 2 } })

const voter = { name: "a-1", node: "a", isVoter: true, isUp: true }
const group = {
  group: "g",
  leader: "a-1",
  wanted: 1,
  intents: [],
  strays: [],
  conflicts: new Map(),
  states: new Map(),
  members: [voter],
  voters: [voter],
  replicas: [voter]
}
const round = (ofGroup, fields = {}, ofNode = {}, ofCluster = {}) => ({
  now: 60_000,
  policy: { mode: "act" },
  plan: { stranded: new Set() },
  agentVoters: [],
  cluster: {
    groups: new Map([["g", { ...group, ...ofGroup }]]),
    nodes: new Map([["a", { id: "a", state: "up", ...ofNode }]]),
    ...ofCluster
  },
  ...fields
})
const down = (listed = {}) =>
  round({
    voters: [{ ...voter, isUp: false }],
    replicas: [{ ...voter, peerAddress: "a:2" }],
    progress: { stepSince: 0, reading: { members: [{ ...voter, answers: false, ...listed }] } }
  })
const lacking = (settings) => round({ replicas: [{ ...voter, settings: { refused: [], listeners: [], ...settings } }] })
const zoned = Object.entries({ a: "x", b: "x", c: "y", d: "z" }).map(([id, zone]) => [id, { id, zone, state: "up" }])
const inZones = (agentVoters, ofGroup = {}) =>
  round(ofGroup, { agentVoters }, {}, { entries: new Map(), nodes: new Map(zoned) })
const scheduled = { x: { group: "g", everyMs: 1000, since: 0, problem: "no room" } }
const withoutBackups = round(
  { registered: { id: "x" } },
  {},
  { clock: 60_000, backups: { latest: {}, scheduled, copyProblem: "it timed out", unchecked: "g: no time" } }
)
const backingUp = (profiles) => {
  const groupReports = new Map([["g", { replicas: [{ spec: { profile: "default" } }] }]])
  const nodes = Object.entries({ a: [{ profile: "default", isCopying: true }], b: profiles }).map(([id, own]) => [
    id,
    { id, state: "up", groupReports, backups: { profiles: own } }
  ])
  return round({}, {}, {}, { nodes: new Map(nodes) })
}
const failover = { wanted: [{ group: { name: "g" }, to: "b", reason: "it is nearer", command: "promote b" }] }
const ring = (node, keyId) => ({ node, keys: [{ keyId, primary: true }] })

export const agentCases = [
  ["agent.noLeader", { noLeader: { alive: 1, needed: 2, missing: ["n2"] }, running: [] }, "have no leader"],
  ["agent.twoLeaders", { leaders: ["n2", "n1"] }, "n1 and n2 lead at the same time"],
  ["agent.down", ["n2"], "n2 is dead"],
  ["agent.cannotWrite", [{ agent: "n2", directory: "/state", error: "the disk is full" }], "n2 cannot write"],
  ["agent.voteBlocked", { voter: "n2", problem: "no spare", remedy: "add one" }, "n2 cannot move"],
  ["agent.notListed", ["n4"], "n4 is waiting for its place"],
  ["agent.stalled", [{ name: "event-loop", ok: false }], "did not run for 5 s"],
  ["agent.reloadFailed", { agent: "n1", error: "bad key" }, "bad key"],
  [
    "agent.certificateExpires",
    { agent: "n2", expiring: [{ file: "a.pem", level: "problem", isPast: true, date: "Monday" }] },
    "a.pem of agent n2 expired"
  ],
  ["agent.fileUnusable", { agent: "n2", unusable: [{ key: "api.tls", error: "cut off" }] }, "api.tls: cut off"],
  ["agent.passwordChanged", { agent: "n2", unloaded: ["secret"] }, "secret no longer holds"],
  ["agent.rejected", { ...agents, rejected: [{ id: "n2", detail: "n2 has another key" }] }, "another key"],
  ["agent.cannotRead", { ...agents, unread: [{ agent: "n2", cause: "other", detail: "500" }] }, "(500)"],
  ["agent.otherCluster", { ...agents, atOtherCluster: [{ agent: "n2", replica: "r9" }] }, "n2 watches r9"],
  ["agent.sharedReplica", { ...agents, doubled: [{ replica: "r1", decides: "n1", idle: ["n2"] }] }, "both watch r1"],
  ["agent.wrongAddress", gone({ instead: "n3 lives there" }), "n2 is not at its address"],
  ["agent.rejectsUs", gone({ refuses: true }), "n2 is running but rejects"],
  ["agent.missing", gone({ unwatched: ["r2"] }), "r2 has no live agent"],
  ["agent.mixedKeys", [ring("n1", "old"), ring("n2", "new"), { node: "n3" }], "(old on n1; new on n2)"],
  [
    "replicas.unreadableRecord",
    { node: "a", unreadable: [{ _tag: "DataDamaged", message: "x is damaged" }], clones: [] },
    "x is damaged"
  ],
  [
    "replicas.clonedMachine",
    { unreadable: [], clones: [{ node: "a", original: "m1", clone: "m2" }] },
    "at m2 is taken for a clone of the one at m1"
  ],
  ["feature.unreadable", { part: "backups", error: "boom" }, "backups cannot be read: boom"],
  ["feature.problem", { level: "problem", sentences: ["the backup failed"] }, "the backup failed"],
  ["discovery.skipped", [{ path: "a.json", detail: "no URL", isFault: true }], "a.json: no URL"],
  ["decommission.blocked", { ...operation, blockers: [{ problem: "no quorum", remedy: "" }] }, "is blocked: no quorum"],
  ["agent.unreadableIntent", ["the stored restart cannot be decoded"], "cannot be decoded"],
  ["restart.stopped", { inTurn: ["n2"], started: { node: "n2" } }, "has stopped at n2"],
  ["decommission.awaitsStart", { ...operation, newcomer: "n4" }, "n4 must be started"],
  ["decommission.returned", { node: "n2", places: ["group a"] }, "is back in group a"],
  ["decommission.stillVoter", ["n2"], "n2 is decommissioned and down, but still a listed voter"],
  ["group.drainStuck", { node: "n1", failing: new Map([["a", "no route"]]) }, "cannot hand over group a: no route"],
  ["reads.stale", { ...reads, behind: [{ group: "a" }] }, "replica of a is not confirmed"],
  ["reads.unknownGroup", { ...reads, missing: ["a"] }, "reads.groups names a"],
  ["reads.untracked", { ...reads, surplus: ["c"] }, "2 groups at most, so not of c"],
  ["reads.untracked", { ...reads, obstacle: "no engine" }, "reads.enabled has no effect: no engine"],
  ["primaries.misplaced", failover, "b should be a primary"],
  ["primaries.failoverFailed", { ...failover, failure: "no permission" }, "failed: no permission"],
  ["slots.movesBlocked", { ...slots, blockedMoves: "a is down" }, "a is down"],
  ["slots.primaryNotReady", { ...slots, waits: [{ sentence: "a is loading", primary: "a" }] }, "a is loading"],
  ["slots.lostPin", { ...slots, lostPins: [{ node: "a", shard: 7 }] }, "slot 7 is pinned to a"],
  ["slots.largeKey", { ...slots, largeKeySlots: [{ first: 7, last: 9 }] }, "among slots 7-9"],
  ["shards.cannotPlan", { ...shards, failure: { step: "plan", detail: "boom" } }, "cannot plan: boom"],
  ["shards.stranded", planned({ stranded: [{ shard: 7, node: "a" }] }), "no node can take shard 7 of a"],
  ["shards.waitForElection", held({ _tag: "electing", group: "g", detail: "no leader" }), "waiting for group g"],
  ["shards.backpressure", held({ _tag: "backpressure", node: "a", cpu: 0.9, threshold: 0.8 }), "a is at 90 % CPU"],
  ["shards.moveSlow", { ...shards, runningMoves: [{ move, ageMillis: 600_000 }] }, "shard 7 from a to b"],
  ["shards.loadUnreadable", planned({ unreadable: ["a"] }), "no shard moves to or from a"],
  [
    "shards.failing",
    [{ name: "rooms", shards: 4, failing: { count: 2, shards: [{ shard: 3, owner: "a", lastError: "boom" }] } }],
    "2 of the 4 shards of rooms keep failing; shard 3 on a: boom"
  ],
  [
    "shards.processFailing",
    [{ name: "rooms", processes: [{ node: "b", isFailing: true, shards: 0 }] }],
    "shards of rooms fail on b"
  ],
  [
    "shards.allDraining",
    [{ name: "rooms", shards: 4, unowned: 4, processes: [{ node: "b", capacity: 1, condition: "draining" }] }],
    "4 of the 4 shards of rooms have no owner, because every node that can run them is draining (b)"
  ],
  [
    "entities.stuck",
    [{ name: "rooms", troubled: [{ key: "ann", owner: "a", problem: { kind: "stuck", detail: "Join hung" } }] }],
    'key "ann" of rooms is stuck on a: Join hung'
  ],
  [
    "entities.failing",
    [{ name: "rooms", troubled: [{ key: "a\nb", owner: "a", problem: { kind: "failing", activity: "alarm" } }] }],
    String.raw`key "a\u000ab" of rooms is failing on a`
  ],
  ["shards.cannotAddOrDrop", planned({ drops: [{ node: "a", shard: 7 }] }), "cannot drop shard 7 on a"],
  ["replicas.noCoordinator", "no leader", "no leader"],
  ["replicas.hostFailing", round({}, {}, { problem: "its disk is full" }), "its disk is full"],
  [
    "replicas.cannotRun",
    round({ replicas: [{ ...voter, group: "g", node: "a", isBroken: true, problem: "boom" }] }),
    "a-1 of group g cannot run on a: boom"
  ],
  [
    "replicas.wrongVersion",
    round({ replicas: [{ ...voter, node: "a", versionProblem: "install 3.5" }] }),
    "the program on a cannot run g: install 3.5"
  ],
  ["replicas.notListed", round({ replicas: [], progress: { reading: {}, stepSince: 0 } }), "(g: a-1)"],
  ["replicas.wantedFailing", round({}, { coordinator: "a", wantedProblem: "it threw" }), "it threw"],
  ["replicas.unavailable", round({ leader: undefined }), "group g cannot be read or repaired"],
  ["replicas.tooFew", round({ wanted: 3 }), "fewer working voters"],
  [
    "replicas.doubtful",
    round({ states: new Map([["a-1", { _tag: "Quarantined", reason: { _tag: "voided" } }]]) }),
    "(g: a recovery has left a-1 behind)"
  ],
  [
    "replicas.kept",
    round({
      identity: { discarded: [] },
      states: new Map([["a-1", { _tag: "Orphaned", reason: { _tag: "removalUnproven" } }]])
    }),
    "(g: a-1 is no member"
  ],
  ["replicas.stopped", down(), "down on a healthy node (g: a-1)"],
  ["replicas.addressDiffers", down({ peerAddress: "a:9" }), "lists a-1 at a:9, and its host at a:2"],
  ["replicas.modesDiffer", round({}, { coordinator: "b" }, { mode: "advise" }), "but not on a"],
  ["replicas.tooMany", round({ voters: [voter, voter] }), "more voters"],
  ["replicas.stranded", round({}, { plan: { stranded: new Set(["g"]) } }), "new replica of group g"],
  ["replicas.stuck", round({ progress: { kind: "Blocked", summary: "no room", stepSince: 0 } }), "(g: no room)"],
  ["replicas.flagsRefused", lacking({ refused: [{ name: "-auto-backup", isVital: true }] }), "without -auto-backup"],
  ["replicas.listenerLeftOut", lacking({ listeners: ["--listen-metrics-urls"] }), "without --listen-metrics-urls"],
  ["replicas.flagsUnread", lacking({ isUnread: true }), "without copied flags"],
  [
    "replicas.foundingStalled",
    round(
      { registered: { founding: { source: "empty" } } },
      {},
      {},
      { bootstraps: new Map([["g", { failure: "it has exited" }]]) }
    ),
    "it has exited"
  ],
  [
    "replicas.deleting",
    round({}, {}, { state: "dead" }, { entries: new Map([["g", { deletions: [{ nodes: ["a"] }] }]]) }),
    "the deletion of g is waiting for a"
  ],
  ["replicas.brokenAgain", round({ replicas: [{ ...voter, isBroken: true, spec: { isRebuilt: true } }] }), "(g: a-1)"],
  ["replicas.outdated", round({ replicas: [{ ...voter, group: "g", node: "a", isOutdated: true }] }), "g on a"],
  [
    "replicas.machineDown",
    [{ subject: "b", members: [], affected: "group g", remedy: "start b" }],
    "machine b is down"
  ],
  ["replicas.damaged", [{ group: "g", name: "a-1", health: { state: "damaged" } }], "a-1 is damaged"],
  ["replicas.differs", () => [{ group: "g", name: "a-1", reason: "its rows differ" }], "g: its rows differ"],
  ["replicas.drifts", () => [{ group: "g", name: "a-1", reason: "users.id differs" }], "g: users.id differs"],
  ["replicas.uncompared", () => [{ group: "g", name: "a-1" }], "a-1 may have skipped writes"],
  [
    "replicas.suspended",
    round({ registered: { tenancy: { maxBytes: 2 ** 20, isSuspended: true } } }),
    "group g is suspended"
  ],
  [
    "replicas.nearLimit",
    round({
      registered: { tenancy: { maxBytes: 100 } },
      members: [],
      strays: [],
      replicas: [{ databaseBytes: 80 }]
    }),
    "more than 80 % of its limit"
  ],
  [
    "replicas.powerCutRisk",
    round({ replicas: [{ ...voter, node: "a", powerCutRisk: "chattr is not installed" }] }),
    "on a, because chattr"
  ],
  ["replicas.clientCaUnsafe", round({ replicas: [{ caProblem: "the CA is odd" }] }), "in group g, the CA is odd"],
  ["replicas.clientCaExpires", round({ replicas: [{ caExpiry: "2030-01-01" }] }), "valid only until 2030-01-01"],
  [
    "replicas.clientCaPending",
    round({
      registered: { tenancy: { clientCa: "new" } },
      voters: [voter],
      replicas: [{ ...voter, node: "a", isRunning: true, tenancy: { clientCa: "old" } }]
    }),
    "the CA of group g has not reached a"
  ],
  ["replicas.notCompacted", { node: "a", uncompacted: [{ group: "g", why: "no" }] }, "a cannot compact group g: no"],
  ["replicas.cannotConfine", { node: "a", cannotConfine: "install it" }, "a starts no confined replica: install it"],
  [
    "replicas.tenantUnconfined",
    { node: "a", unconfined: [{ group: "g", profile: "default" }] },
    "on a, the clients of g can read the other groups' files"
  ],
  ["replicas.notRebuilt", round({ voters: [{ ...voter, health: { state: "damaged" } }] }), "too few voters"],
  [
    "replicas.unstable",
    round({ voters: [{ ...voter, health: { state: "unstable", reason: "SIGKILL" } }] }),
    "a-1: SIGKILL"
  ],
  ["replicas.backupUnchecked", withoutBackups, "on a is unchecked (g: no time)"],
  [
    "replicas.diskFull",
    round({}, {}, { disk: { totalBytes: 100, freeBytes: 4 }, groupReports: new Map() }, { entries: new Map() }),
    "on a is more than 95 % full"
  ],
  [
    "replicas.diskFull",
    round(
      {},
      {},
      {
        groupReports: new Map([
          ["g", { replicas: [{ group: "g", awaitsRoom: true, sizeBytes: 1, problem: "no room" }] }]
        ])
      },
      { entries: new Map() }
    ),
    "on a has been full, and 1 replica cannot start yet (g: no room)"
  ],
  ["replicas.awaitsVote", round({}, {}, { awaitsVote: true }, { entries: new Map() }), "agent a is waiting"],
  ["replicas.weakAgentVoters", inZones(["a", "b"]), "the loss of one machine"],
  ["replicas.weakAgentVoters", inZones(["a", "b", "c"]), "the loss of zone x"],
  [
    "replicas.crowdedZone",
    inZones([], { wanted: 3, voters: [{ node: "a" }, { node: "b" }, { node: "c" }] }),
    "g: zone x"
  ],
  ["replicas.backupOverdue", withoutBackups, "the backup of group g is overdue"],
  ["replicas.backupFailing", withoutBackups, "a takes no backups of g: no room"],
  ["replicas.backupsDiffer", backingUp([{ profile: "default", isCopying: false }]), "are not copied on b, although"],
  ["replicas.backupsDiffer", backingUp([]), "are not taken on b, although"],
  ["replicas.backupNotCopied", withoutBackups, "failing on a: it timed out"],
  [
    "replicas.cannotDefragment",
    round({}, {}, { storage: [{ group: "g", problem: "no room" }] }),
    "a cannot reclaim the free space of group g: no room"
  ],
  ["replicas.deadAgentVoter", round({}, { agentVoters: ["b"] }), "agent b is down"],
  ["replicas.portClosed", round({ registered: { port: 2379 } }), "port 2379 on a: the agent has no forwarder"],
  [
    "replicas.portShared",
    round(
      {},
      {},
      {},
      {
        groups: new Map(["g", "h"].map((name) => [name, { ...group, group: name, registered: { port: 2379 } }]))
      }
    ),
    "g and h have the same port"
  ],
  [
    "replicas.permissionMissing",
    round({}, {}, { denied: [{ group: "g", remedy: "grant it" }] }),
    "cannot repair or move group g"
  ],
  ["replicas.unmanaged", round({ wanted: undefined }), "omits group g"],
  ["replicas.foreignMember", round({ members: [{ name: "x" }] }), "(x)"],
  ["shards.moveFailed", { ...shards, failedMoves: [{ move, detail: "full" }] }, "shard 7 did not move from a to b"]
] as const
