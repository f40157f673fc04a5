/** What the trials' command lines share. */
import { missingFor } from "@coterie/tools-engines"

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
  if (name === undefined) throw new Error(`--${flag} takes ${known.join(", ")}, not "${given}"`)
  return name
}

export const requireNamespaces = (): void => {
  const missing = missingFor("network-namespaces")
  if (missing !== undefined) throw new Error(`the trial needs network namespaces: ${missing}`)
}
