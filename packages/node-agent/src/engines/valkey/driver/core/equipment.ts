/** What a primary needs besides the keys to serve a slot. None of it moves with the slot. */
import { readReplicaLinks } from "./replicaLinks.ts"
import { readFields, readInfo } from "./replies.ts"

/** What `INFO` shows of it. */
export interface Equipment {
  readonly libraries: number
  readonly functions: number
  /** Versions by name. */
  readonly modules: ReadonlyMap<string, number>
  /** Replicas that have finished their full sync and follow this primary. */
  readonly replicas: number
}

/** Reads the default sections of `INFO`. */
export const readEquipment = (info: string): Equipment => ({
  libraries: Number(readInfo(info, "number_of_libraries") ?? 0),
  functions: Number(readInfo(info, "number_of_functions") ?? 0),
  modules: new Map(
    [...info.matchAll(/^module:name=([^,]+),ver=(\d+)/gm)]
      .map(([, name = "", version]) => [name, Number(version)] as const)
      // Valkey 9.1 lists Lua as a module; earlier versions have it built in.
      .filter(([name]) => name !== "lua")
  ),
  replicas: readReplicaLinks(readFields(info)).filter(({ isOnline }) => isOnline).length
})
