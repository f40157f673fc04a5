/** The operator's command, filled in for each node. */
import type { RestartNode } from "../responses.ts"

/** `${host}` belongs to a shell that the command itself starts. */
const placeholder = /(?<!\$)\{(node|host|port|agent)\}/g

/** The command of each node by its name, or a sentence that says why there is none. A value never adds an argument or an option. */
export const commandsFor = (
  template: ReadonlyArray<string>,
  nodes: ReadonlyArray<Pick<RestartNode, "agent" | "host" | "name" | "port">>
): ReadonlyMap<string, ReadonlyArray<string>> | string => {
  const commands = new Map<string, ReadonlyArray<string>>()
  const owners = new Map<string, string>()
  for (const { agent, host, name, port } of nodes) {
    const values: Readonly<Record<string, string | undefined>> = { node: name, host, port, agent: agent?.id }
    for (const [word, key = ""] of template.join(" ").matchAll(placeholder)) {
      const value = values[key]
      if (value === undefined)
        return `the ${word} of ${name} is not known; restart it with a command of its own`
      if (value.startsWith("-"))
        return `the ${word} of ${name} begins with "-", and would be taken for an option`
    }
    const command = template.map((word) =>
      word.replaceAll(placeholder, (_, key: string) => values[key] ?? "")
    )
    const twin = owners.get(JSON.stringify(command))
    if (twin !== undefined)
      return `${twin} and ${name} would get the same command; tell them apart with {node}, {host}, {port} or {agent}`
    owners.set(JSON.stringify(command), name)
    commands.set(name, command)
  }
  return commands
}
