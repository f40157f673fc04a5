/** What `CLIENT LIST` shows. */

const clientsIn = (list: string) =>
  list
    .split("\n")
    .map((line) => / name=(\S*) age=(\d+) .* cmd=(\S+)/.exec(line))
    .filter((match) => match !== null)
    .map(([, name, age, command = ""]) => ({ name, ageSeconds: Number(age), command }))

/** The age of a replica's link to its primary, as the field of `INFO` that Redis has since 8.2. */
export const linkAgeField = (list: string): Readonly<Record<string, string>> => {
  const [link] = clientsIn(list)
  return link === undefined ? {} : { master_link_up_since_seconds: String(link.ageSeconds) }
}

/**
 * Whether a connection of Coterie is older than the one that asked, and reads the server as agents do. A lease's
 * connection runs scripts instead.
 */
export const listsAgent = (list: string): boolean => {
  const all = clientsIn(list).filter(({ name }) => name === "coterie")
  const ownSeconds = Math.min(...all.flatMap((one) => (one.command === "client|list" ? [one.ageSeconds] : [])))
  return all.some(
    ({ ageSeconds, command }) =>
      ageSeconds > ownSeconds + 1 && /^(info|cluster|config|acl|client|pubsub|slaveof)/.test(command)
  )
}
