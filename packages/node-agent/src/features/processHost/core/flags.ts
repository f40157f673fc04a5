/** The flags of a profile. They may hold secrets, so a message never repeats a value. */

const placeholder = /\{(\w+)\}/g

/** Why a profile cannot have this flag. */
export const flagProblem = (flag: string, ownFlags: RegExp): string | undefined => {
  const [, dashes, name] = /^(--?)([a-z][\w.-]*)(?:=|$)/i.exec(flag) ?? []
  if (name === undefined) return "must be a flag with its value in one word, such as --name=value"
  if (ownFlags.test(name))
    return `a profile cannot set ${dashes}${name}, because the host decides that for each replica`
  const unknown = [...flag.matchAll(placeholder)].find(([, word]) => word !== "group" && word !== "id")
  return unknown && `${unknown[0]} is unknown; a flag may contain {group} and {id}`
}

export const flagsFor = (
  flags: ReadonlyArray<string>,
  { group, id }: { readonly group: string; readonly id: string }
): ReadonlyArray<string> => flags.map((flag) => flag.replaceAll(placeholder, (_, word) => (word === "id" ? id : group)))
