/** Reads command lines in which each flag is one word. */
import type { PlacedReplica } from "./EngineHosting.ts"

const partsOf = (flag: string) => /^--?([^=]+)(?:=(.*))?$/s.exec(flag)?.slice(1) ?? []

/** The value of a flag; the last one counts. A bare switch has the value "true". */
export const valueOf = (flags: ReadonlyArray<string>, name: string): string | undefined => {
  const found = flags.map(partsOf).findLast(([one]) => one === name)
  return found && (found.at(1) ?? "true")
}

/** Whether a switch is on, or a flag has a value. */
export const isSet = (flags: ReadonlyArray<string>, name: string): boolean =>
  !/^(|0|f|false)$/i.test(valueOf(flags, name) ?? "")

/** The file that a flag names. */
export const pathIn = (flags: ReadonlyArray<string>, name: string): string | undefined =>
  isSet(flags, name) ? valueOf(flags, name) : undefined

/** The entries of a flag whose value is a list. */
export const entriesOf = (flags: ReadonlyArray<string>, name: string): ReadonlyArray<string> =>
  (valueOf(flags, name) ?? "").split(",").filter((entry) => entry !== "")

export const without = (flags: ReadonlyArray<string>, name: string): ReadonlyArray<string> =>
  flags.filter((flag) => partsOf(flag)[0] !== name)

/** The flags with this value instead of their own. */
export const withValue = (
  flags: ReadonlyArray<string>,
  flag: string,
  value: number | string | undefined
): ReadonlyArray<string> =>
  value === undefined ? flags : [...without(flags, flag.replace(/^-+/, "")), `${flag}=${value}`]

/** The address on which a replica listens for one that it advertises. */
export const listenerFor = ({ listen }: PlacedReplica, advertised: string): string =>
  `${listen}${advertised.slice(advertised.lastIndexOf(":"))}`
