/** What awaits new replicas on a machine, and members that the agents don't own. */
import type { Host } from "../../world/Host.ts"
import { Group } from "./Group.ts"
import type { Platform } from "./Platform.ts"

/** Longer than a new replica usually needs to join. */
export const slowOpenMillis = 23_000

interface Place {
  readonly platform: Platform
  /** The machine that begins empty, and so gets new replicas. */
  readonly host: Host
  /** A machine without an agent. */
  readonly outside: Host
}

const slowOpening = ({ host, platform }: Place) => void platform.site.conditions.openMillis.set(host, slowOpenMillis)

/** Somebody enlarges it after a while. */
const smallDisk = ({ host, platform: { site } }: Place) => {
  site.conditions.fullDisks.add(host)
  site.world.timeline.after(site.world.random.between(15_000, 35_000), () => site.conditions.fullDisks.delete(host))
}

/** A cluster that no agent can read still lists the machine's next address, and has a longer log than any group. */
const strangersAddress = ({ host, outside, platform }: Place) => {
  const { addresses } = platform.site
  const stranger = new Group(platform.site, "stranger", [{ host: outside, name: "stranger" }], 10 ** 9)
  const { peerAddress } = addresses.at(host, addresses.counts.get(host) ?? 0)
  stranger.rightful.members = [...stranger.rightful.members, { id: "lost", peerAddress, isVoter: false }]
  platform.groups.set(stranger.name, stranger)
}

/** Its name ends as ours do. etcd admits only one learner, so there it votes. */
const foreignMember = ({ outside, platform }: Place) => {
  const group = platform.site.world.random.pick([...platform.wanted.keys()])
  const { joinsAs, rightful } = group
  for (const replica of group.makeFounders([{ host: outside, name: "reader.20261230" }], 0)) {
    const { name, peerAddress } = replica
    platform.rules.foreign.add(Object.assign(replica, { cluster: rightful }))
    rightful.members = [...rightful.members, { id: name, peerAddress, isVoter: joinsAs === "learner", replica }]
  }
}

/** The hazards by name. None of them may need an operator. */
export const hazards = { slowOpening, smallDisk, strangersAddress, foreignMember } satisfies Record<
  string,
  (place: Place) => void
>

/** The name of a hazard. */
export type HazardName = keyof typeof hazards
