/** A machine's `ReplicaHost`. */
import type { Process } from "../../world/Process.ts"
import { erase, type Replica } from "./Cluster.ts"
import type { Group } from "./Group.ts"
import type { SoundHost } from "./misbehaving.ts"
import type { Platform } from "./Platform.ts"

/** The host that this process finds. It works as the contract asks. */
export const localHost = (platform: Platform, process: Process): SoundHost => {
  const { host, random, world } = process
  const change = async (
    { group, name }: Pick<Replica, "group" | "name">,
    verb: string,
    act: (replica: Replica, group: Group) => unknown
  ) =>
    platform.step(process, group, `${verb} ${name}`, (found) => {
      const replica = found.find(host, name)
      if (replica !== undefined) act(replica, found)
    })
  return {
    wanted: async () => [...platform.wanted].map(([{ name }, replicas]) => ({ group: name, replicas })),
    list: async () => platform.replicasOn(host).map(listed),
    cpu: async () => 0.2,
    prepare: async (group, name) =>
      platform.step(process, group, `prepare ${name}`, (found) => {
        const replica = found.prepare({ host, name }, random.pick([300, 2000, 5000]))
        if (isListedForGood(replica, platform)) found.hadAccident = true
        return listed(replica)
      }),
    start: (named, { command, role }) =>
      change(named, `start as a ${role}`, (replica, { conditions, joinsAs }) => {
        if (replica.breakage !== undefined || replica.isRunning) return
        const isSlow = role === "voter" || joinsAs === "learner"
        const opensAtMillis = world.timeline.now + (isSlow ? (conditions.openMillis.get(host) ?? 0) : 0)
        Object.assign(replica, {
          isRunning: true,
          command,
          opensAtMillis,
          joining: { role, isOrdered: true }
        })
      }),
    stop: (named) =>
      change(named, "stop", (replica) => Object.assign(replica, { isRunning: false, joining: undefined })),
    destroy: (named) =>
      change(named, "destroy", (replica, group) => {
        platform.rules.checkDeletion(replica, group)
        erase(replica)
      })
  }
}

/**
 * A reinstalled machine may hand out the address of a member that nobody replaces. The agents then keep the cancelled
 * replica, so that it reserves that address, until an operator discards it.
 */
const isListedForGood = ({ peerAddress }: Replica, { rules }: Platform): boolean =>
  [...rules.unwanted].some(({ rightful }) => rightful.members.some((one) => one.peerAddress === peerAddress))

const listed = ({ breakage, group, isRunning, name, peerAddress, url }: Replica) => ({
  group,
  name,
  url,
  peerAddress,
  isRunning,
  ...(breakage === "reported" && { isBroken: true })
})
