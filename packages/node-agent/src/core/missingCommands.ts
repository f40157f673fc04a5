/**
 * Messages recommend commands of the bundled `coterie`. A composed program may lack them, so it says which feature
 * would add each one.
 */

/**
 * The feature that adds each command. The runtime's commands are absent, because every program has them. A test
 * compares this with the features.
 */
export const featureOfCommand: ReadonlyMap<string, string> = new Map(
  Object.entries({
    check: ["check", "explain"],
    decommission: ["decommission", "recommission", "recover-quorum", "replace"],
    drain: ["drain", "undrain", "pause", "resume", "pin", "unpin"],
    groups: ["groups", "history", "engine", "pin group", "unpin group"],
    init: ["init", "join", "cert"],
    jobs: ["jobs"],
    keyring: ["keyring"],
    lead: ["lead"],
    locality: ["decisions", "locality", "rtt", "why group"],
    members: ["members"],
    okToStop: ["ok-to-stop"],
    processHost: ["accept-disk"],
    rebalancer: ["rebalance"],
    replicas: ["replicas", "group", "why replicas"],
    restart: ["restart"],
    shards: ["shards", "shard", "pin shard", "unpin shard", "entities", "entity"],
    slots: ["why shard", "why node", "pin slot", "unpin slot"],
    sql: ["sql"]
  }).flatMap(([feature, commands]) => commands.map((command) => [command, feature] as const))
)

/** One sentence for each command that the text recommends and the program lacks, unless the text says so already. */
export const missingCommands = (text: string, has: (command: string) => boolean): ReadonlyArray<string> => {
  const named = Array.from(
    text.matchAll(/(?<![\w/.-])coterie\s+([a-z][\w-]*)(?:\s+([a-z][\w-]*))?/g),
    ([, first = "", second]) => (featureOfCommand.has(`${first} ${second}`) ? `${first} ${second}` : first)
  )
  return [...new Set(named)]
    .filter((command) => featureOfCommand.has(command) && !has(command))
    .map((command) => `\`${command}\` needs the feature ${featureOfCommand.get(command)}, which this program lacks`)
    .filter((sentence) => !text.includes(sentence))
}
