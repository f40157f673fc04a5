/** Makes a platform's host slow, and lets it throw, hang and return nonsense while the world is stormy. */
import type { ReplicaHost } from "@coterie/rebalancer"

import type { Process } from "../../world/Process.ts"
import { drawManner, endAs } from "../misbehave.ts"

/** A host with all its methods. */
export type SoundHost = Required<
  Omit<
    ReplicaHost["Service"],
    | "disk"
    | "diskFaults"
    | "backups"
    | "forwarder"
    | "founder"
    | "restart"
    | "purge"
    | "isFileDamaged"
    | "restartProblem"
    | "tenants"
    | "suppliesSettings"
    | "suspendWhileHung"
  >
>

/** `replicas.hostTimeout`. */
export const hostTimeoutMillis = 2000

const changed = <A extends object>(all: ReadonlyArray<A>, change: Partial<A>) =>
  all.map((one) => Object.assign({}, one, change))

/** A call that goes wrong may do so before or after it has taken effect. */
export const misbehaving = (host: SoundHost, process: Process, badShare: number): SoundHost => {
  const { random, world } = process
  const call = async <A>(
    run: () => Promise<A>,
    nonsense: (sound: A) => ReadonlyArray<unknown> = (sound) => [sound]
  ): Promise<A> => {
    await endAs(drawManner(process, badShare / 3), process, hostTimeoutMillis)
    const result = await run()
    await endAs(drawManner(process, badShare / 3), process, hostTimeoutMillis)
    return world.isStormy && random.chance(badShare / 3) ? (random.pick(nonsense(result)) as A) : result
  }
  return {
    wanted: () =>
      call(host.wanted, (all) => [
        null,
        [],
        all.slice(1),
        changed(all, { replicas: 0 }),
        changed(all, { replicas: 1 })
      ]),
    list: () =>
      call(host.list, (all) => [
        "none",
        [],
        all.slice(1),
        [...all, ...all],
        changed(all, { isRunning: false }),
        changed(all, { isRunning: true })
      ]),
    cpu: () => call(host.cpu, () => [Number.NaN, 7, 0.99]),
    prepare: (group, name) =>
      call(
        () => host.prepare(group, name),
        (replica) => [undefined, { ...replica, name: process.host.name }]
      ),
    start: (replica, how) => call(() => host.start(replica, how)),
    stop: (replica) => call(() => host.stop(replica)),
    destroy: (replica) => call(() => host.destroy(replica))
  }
}
