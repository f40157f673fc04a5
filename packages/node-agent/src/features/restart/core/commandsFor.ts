/** The operator's command, filled in for each node. */
import type { RestartNode } from "../responses.ts"

/** `${host}` belongs to a shell that the command itself starts. */
const placeholder = /(?<!\$)\{(node|host|zone|port|agent)\}/g

/** What a command stops. */
export type Scope = "node" | "host" | "zone"

/** Nodes of one place restart in one turn. Undefined if the place is not known. */
export const turnPlaceOf = (
  node: Pick<RestartNode, "host" | "name" | "platformNode" | "zone">,
  by: Scope
): string | undefined => (by === "node" ? (node.platformNode ?? node.name) : node[by])

/** A command that cannot tell the nodes of a host apart may stop them all. */
export const scopeOf = (template: ReadonlyArray<string>): Scope => {
  const keys = new Set(Array.from(template.join(" ").matchAll(placeholder), ([, key]) => key))
  if (["node", "port", "agent"].some((key) => keys.has(key))) return "node"
  return (["host", "zone"] as const).find((key) => keys.has(key)) ?? "node"
}

/** The command of each node by its name. A value never adds an argument or an option. */
export const commandsFor = (
  template: ReadonlyArray<string>,
  nodes: ReadonlyArray<
    Pick<RestartNode, "advertisedHost" | "agent" | "host" | "name" | "platformNode" | "port" | "zone">
  >,
  by: Scope = "node"
): ReadonlyMap<string, ReadonlyArray<string>> | { readonly mistake: string } => {
  const commands = new Map<string, ReadonlyArray<string>>()
  const owners = new Map<string, { readonly name: string; readonly turn: string | undefined }>()
  // A command for a whole host must run once, however its nodes spell it.
  const isForNode = scopeOf(template) === "node"
  for (const node of nodes) {
    const { advertisedHost, agent, host, name, port, zone } = node
    const turn = turnPlaceOf(node, by)
    const values: Readonly<Record<string, string | undefined>> = {
      node: name,
      host: isForNode ? (advertisedHost ?? host) : host,
      zone,
      port,
      agent: agent?.id
    }
    for (const [word, key = ""] of template.join(" ").matchAll(placeholder)) {
      const value = values[key]
      if (value === undefined)
        return {
          mistake: `the ${word} of ${name} is not known; ${["host", "port"].includes(key) ? "give every member's address, or " : ""}restart it with a command of its own`
        }
      if (value.startsWith("-"))
        return { mistake: `the ${word} of ${name} begins with "-", and would be taken for an option` }
    }
    const command = template.map((word) => word.replaceAll(placeholder, (_, key: string) => values[key] ?? ""))
    const twin = owners.get(JSON.stringify(command))
    if (twin !== undefined && twin.turn !== turn)
      return {
        mistake: `${twin.name} and ${name} would get the same command; tell them apart with {node}, {host}, {port} or {agent}`
      }
    owners.set(JSON.stringify(command), { name, turn })
    commands.set(name, command)
  }
  return commands
}
