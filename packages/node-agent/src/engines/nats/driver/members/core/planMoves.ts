/** Where the replicas of one server can go. A move cannot name its target, but only tags that the target must have. */
import type { ReplicaMove } from "@coterie/election/driver"

import {
  afterTaking,
  fenceTag,
  type Host,
  type NewReplica,
  roomFor,
  storageNeeded,
  whyMayNotTake,
  whyNoNewServer
} from "../../core/placement.ts"

/** A stream, with the names of the servers that hold it. */
export interface HeldStream extends Pick<NewReplica, "account" | "cluster" | "stream"> {
  readonly holders: ReadonlyArray<string>
}

/** The tags that narrow NATS's choice down to this server, as far as tags can. */
export const steeringTags = (tags: ReadonlyArray<string>): ReadonlyArray<string> =>
  tags.filter((tag) => !tag.startsWith("!"))

/**
 * The move of each stream off the server `from`, with targets by name. Each move leaves less room for those after it,
 * so a dry run shows whether all of them fit. `running` are the servers that respond.
 */
export const planMoves = (
  from: string,
  streams: ReadonlyArray<HeldStream>,
  running: ReadonlyArray<Host>
): ReadonlyArray<ReplicaMove> => {
  let hosts = running
  const moves = streams.map((held) => {
    const move = planMove(from, held, hosts)
    hosts = hosts.map((host) => (host.name === move.targets[0] ? afterTaking(host, held.stream) : host))
    return move
  })
  const source = running.find(({ name }) => name === from)
  const stranded = streams.filter((_, index) => moves[index]?.targets.length === 0).map(({ stream }) => stream)
  const newcomerNeeds = source && storageNeeded(source, stranded)
  return moves.map((move) => Object.assign(move, { newcomerNeeds }))
}

const planMove = (from: string, held: HeldStream, hosts: ReadonlyArray<Host>): ReplicaMove => {
  const { holders, stream } = held
  const source = hosts.find(({ name }) => name === from)
  const staying = hosts.filter(({ name }) => name !== from && holders.includes(name))
  const judged = hosts
    .filter(({ name }) => !holders.includes(name))
    .map((host) => ({ host, obstacle: whyMayNotTake(host, { ...held, staying, source }) }))
  const hazards = judged.filter(({ obstacle }) => obstacle?.isEnforced === false).map(({ host }) => host)
  const verdicts = judged.map(({ host, obstacle }) => {
    // When a dead server is removed, NATS places its replicas without any tags from us.
    const tags = source === undefined ? [] : steeringTags(host.tags)
    const rival = hazards.find((other) => tags.every((tag) => other.tags.includes(tag)))
    return { host, reason: obstacle?.reason ?? (rival && whyAmbiguous(rival, source !== undefined)) }
  })
  return {
    targets: verdicts
      .filter(({ reason }) => reason === undefined)
      .toSorted((a, b) => roomFor(b.host, stream) - roomFor(a.host, stream))
      .map(({ host }) => host.name),
    refusals: verdicts.flatMap(({ host, reason }) => (reason === undefined ? [] : `${host.name} ${reason}`)),
    newcomerRefusal: source && whyNoNewServer(source, { ...held, staying, source }),
    isMisplaced: source === undefined && hazards.length > 0,
    mayLoseWrites: stream.config.num_replicas === 1 && source !== undefined && isBefore215(source)
  }
}

const whyAmbiguous = ({ name }: Host, isSteered: boolean): string =>
  `fits, but NATS may choose ${name} instead unless ${isSteered ? "it gets a tag of its own, or " : ""}${name} gets the tag ${fenceTag}`

/** A release that is not known counts as old. */
const isBefore215 = ({ release = "2.0" }: Host): boolean => {
  const [major = 0, minor = 0] = release.split(".").map(Number)
  return major < 3 && minor < 15
}
