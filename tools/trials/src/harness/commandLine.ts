/** What the command lines of trials and benchmarks share. */
import { missingFor } from "@coterie/tools-engines"

import { CommandError } from "./CommandError.ts"

/** If `read` throws, this prints the reason and the usage, and exits with 2. */
export const orUsage = <A>(read: () => A, usage: string): A => {
  try {
    return read()
  } catch (cause) {
    console.error(`${cause instanceof Error ? cause.message : String(cause)}\n${usage}`)
    return process.exit(2)
  }
}

/** Throws unless the flag's value is one of the known names. */
export const oneOf = <Name extends string>(flag: string, given: string, known: ReadonlyArray<Name>): Name => {
  const name = known.find((one) => one === given)
  if (name === undefined) throw new CommandError(`--${flag} takes ${known.join(", ")}, not "${given}"`)
  return name
}

/** The items that a repeated flag names, in their own order; all of them if it names none. Throws for an unknown name. */
export const chosenBy = <const Item>(
  flag: string,
  given: ReadonlyArray<string>,
  items: ReadonlyArray<Item>,
  nameOf: (item: Item) => string = String
): ReadonlyArray<Item> => {
  for (const name of given)
    oneOf(
      flag,
      name,
      items.map((item) => nameOf(item))
    )
  return items.filter((item) => given.length === 0 || given.includes(nameOf(item)))
}

export const requireNamespaces = (): void => {
  const missing = missingFor("network-namespaces")
  if (missing !== undefined) throw new CommandError(`this needs network namespaces: ${missing}`)
}
