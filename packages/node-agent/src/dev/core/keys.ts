/** The keys of the live demo: k or r and then a node's first letter, or q. */
import { findNode } from "./nodeNames.ts"

/** What a key asks for. */
export type KeyAction =
  | { readonly _tag: "Kill"; readonly node: string }
  | { readonly _tag: "Restart"; readonly node: string }
  | { readonly _tag: "Quit" }

/** What was pressed and waits for a node. */
export type PendingKey = "Kill" | "Restart" | undefined

/** What one key leads to; any key that means nothing here drops what was pending. */
export const press = (
  pending: PendingKey,
  key: string,
  nodes: ReadonlyArray<string>
): { readonly pending: PendingKey; readonly action?: KeyAction } => {
  if (key === " ") return { pending }
  const node = findNode(key, nodes)
  if (pending !== undefined && node !== undefined) return { pending: undefined, action: { _tag: pending, node } }
  switch (key) {
    case "k":
      return { pending: "Kill" }
    case "r":
      return { pending: "Restart" }
    case "q":
      return { pending: undefined, action: { _tag: "Quit" } }
    default:
      return { pending: undefined }
  }
}

/** The keys of a typed line, such as "k e" or "k echo". */
export const keysIn = (line: string, nodes: ReadonlyArray<string>): ReadonlyArray<string> =>
  line.split(" ").flatMap((word) => (nodes.includes(word) ? [word] : word.split("")))

/** What can be pressed now. */
export const keyHelp = (pending: PendingKey, nodes: ReadonlyArray<string>): string =>
  pending === undefined
    ? "k kill a node   r restart a node   q quit"
    : `${pending === "Kill" ? "kill" : "restart"} which node? ${nodes.map((node) => `[${node[0]}]${node.slice(1)}`).join(" ")}`
