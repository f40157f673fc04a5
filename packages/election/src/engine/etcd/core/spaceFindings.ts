/** etcd's alarms, and databases that are close to their quota. */
import type { Finding } from "../../../EngineReading.ts"
import type { ClusterView, RunningMember } from "../../raft/core/clusterView.ts"
import { listed, namesOf, replacing } from "../../raft/core/raftReading.ts"
import type { EtcdState } from "../EtcdSurvey.ts"

type Member = RunningMember<EtcdState>

/** Advice that ends in calls of `etcdctl`, each with the members that it goes to. */
export type Advise = (
  remedy: string,
  ...calls: ReadonlyArray<readonly [ReadonlyArray<Member>, string]>
) => Pick<Finding, "command" | "remedy">

/** Shares of a limit from which it is a note, and a problem. */
export const [noteShare, problemShare] = [0.8, 0.9]

/** The quota in bytes; undefined if it is not known, and infinite if there is none. */
export const quotaOf = ({ last }: Member): number | undefined => {
  const quota = last.metrics?.quotaBytes ?? last.status?.quotaBytes
  return quota !== undefined && quota <= 0 ? Infinity : quota
}

const shareOf = (member: Member, size: "sizeBytes" | "usedBytes"): number =>
  (member.last.status?.[size] ?? 0) / (quotaOf(member) ?? Infinity)

const makeRoom =
  "make room with etcdctl compact REVISION (endpoint status -w json shows it) or del, and then etcdctl defrag --cluster, or raise --quota-backend-bytes"

/** The findings about alarms and quotas. */
export const spaceFindings = (view: ClusterView<EtcdState>, advise: Advise): ReadonlyArray<Finding> => {
  const { members, running } = view
  // A member that is cut off or behind may still show an alarm that was disarmed.
  const alarms = running
    .filter(({ state }) => state === "current")
    .flatMap(({ last }) => last.status?.alarms ?? [])
  const raisers = (kind: string) =>
    [
      ...new Set(
        alarms
          .filter(({ alarm }) => alarm === kind)
          .map(({ member }) => members.find(({ id }) => id === member)?.name ?? member)
      )
    ].toSorted()
  const [full, corrupt] = [raisers("NOSPACE"), raisers("CORRUPT")]
  return [
    ...(corrupt.length === 0
      ? []
      : [
          corruption(
            view,
            corrupt.filter((name) => name !== "0")
          )
        ]),
    ...(full.length === 0
      ? running.flatMap((member) => nearQuota(member, advise))
      : [noSpace(full, view, advise)])
  ]
}

/** Each member has its own quota, and the smallest stops the whole cluster. If the others' has room, no data needs to go. */
const raiseQuota = (running: ReadonlyArray<Member>): string | undefined => {
  const full = running.filter((member) => shareOf(member, "sizeBytes") >= noteShare)
  const sizeMax = Math.max(...running.map(({ last }) => last.status?.sizeBytes ?? 0))
  const roomy = running.filter((member) => sizeMax < noteShare * (quotaOf(member) ?? 0))
  return full.length === 0 || roomy.length === 0
    ? undefined
    : `restart ${listed(namesOf(full))}${full.length > 1 ? ", one at a time," : ""} with the larger --quota-backend-bytes of ${listed(namesOf(roomy))}`
}

const noSpace = (raisers: ReadonlyArray<string>, view: ClusterView<EtcdState>, advise: Advise): Finding => {
  const { leader, members, running } = view
  const large = running.filter((member) => shareOf(member, "sizeBytes") >= noteShare)
  // A member that we cannot see may raise the alarm again.
  const mayBeFull =
    leader === undefined ||
    running.length < members.length ||
    running.some((member) => quotaOf(member) === undefined || shareOf(member, "usedBytes") >= noteShare)
  const disarm = [
    running.filter(({ isVoter, state }) => isVoter && state === "current"),
    "alarm disarm"
  ] as const
  const isHalfFull = running.some((member) => shareOf(member, "usedBytes") >= 0.5)
  const soon = isHalfFull
    ? "the alarm will soon return unless you also compact old revisions or delete keys; for now, "
    : ""
  const advice =
    large.length === 0
      ? advise("there is room now, so disarm the alarm", disarm)
      : advise(`${soon}defragment ${listed(namesOf(large))}, and disarm the alarm`, [large, "defrag"], disarm)
  const names = raisers.map((name) => (namesOf(members).includes(name) ? name : `the former member ${name}`))
  return {
    code: "etcd.noSpace",
    level: "outage",
    members: raisers,
    summary: `etcd refuses writes: ${listed(names)} ran out of space and raised the alarm NOSPACE`,
    ...(mayBeFull
      ? {
          remedy: `${leader === undefined ? "restore the quorum; " : ""}${raiseQuota(running) ?? makeRoom}; then run etcdctl alarm disarm`
        }
      : advice)
  }
}

/** etcd names no member if no majority has the same hash. The alarm outlasts the removal of the member that it names. */
const corruption = (view: ClusterView<EtcdState>, named: ReadonlyArray<string>): Finding => {
  const members = named.filter((name) => namesOf(view.members).includes(name))
  const mend =
    named.length === 0
      ? "back up every member, and restore the cluster from a snapshot"
      : members.length === 0
        ? "that member has been removed, so compare the rest with etcdctl endpoint hashkv --cluster"
        : replacing(view, members)
  return {
    code: "etcd.corrupt",
    level: "outage",
    members,
    impairs: "copy",
    summary: `etcd refuses writes: the alarm CORRUPT says that ${named.length === 0 ? "the members' data differs" : `the data of ${listed(named)} differs from the others'`}`,
    remedy: `${mend}; then run etcdctl alarm disarm`
  }
}

const nearQuota = (member: Member, advise: Advise): ReadonlyArray<Finding> => {
  const share = shareOf(member, "sizeBytes")
  if (share < noteShare) return []
  // etcd reuses free pages before it grows the file.
  const isFragmented = shareOf(member, "usedBytes") < noteShare
  const mebibytes = Number(((quotaOf(member) ?? 0) / 2 ** 20).toFixed(1))
  return [
    {
      code: "etcd.nearQuota",
      level: share >= (isFragmented ? 1 : problemShare) ? "problem" : "note",
      members: [member.name],
      summary: `the database of ${member.name} is close to its quota of ${mebibytes} MiB, at which the whole cluster refuses writes`,
      ...(isFragmented ? advise("defragment it", [[member], "defrag"]) : { remedy: makeRoom })
    }
  ]
}
