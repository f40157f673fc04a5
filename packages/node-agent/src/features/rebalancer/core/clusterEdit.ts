/** Assumptions about a cluster, as people write them: `add 2 nodes`, `drain 10.0.0.3:6379`, `lose 10.0.0.3:6379`. */

const addedMax = 1000

/** The assumptions: a number of added empty nodes, drained nodes and dead nodes. */
export interface AssumedEdit {
  readonly add: number
  readonly drain: ReadonlyArray<string>
  readonly lose: ReadonlyArray<string>
}

/** An assumption that cannot be read, and what would be right. */
export interface UnreadableEdit {
  readonly text: string
  readonly expected: string
}

/** All assumptions together, or the first that cannot be read. `known` are the nodes that there are. */
export const readEdits = (texts: ReadonlyArray<string>, known: ReadonlyArray<string>): AssumedEdit | UnreadableEdit => {
  let add = 0
  const drain: Array<string> = []
  const lose: Array<string> = []
  for (const text of texts) {
    const added = Number(/^\s*add\s+(\d{1,4})(\s+nodes?)?\s*$/i.exec(text)?.[1] ?? 0)
    const [, verb = "", node = ""] = /^\s*(drain|lose)\s+(\S+)\s*$/i.exec(text) ?? []
    if (added > 0 && added <= addedMax) add += added
    else if (node === "") return { text, expected: `"add 2 nodes" (up to ${addedMax}), "drain NODE" or "lose NODE"` }
    else if (!known.includes(node)) return { text, expected: `a node: ${known.join(", ")}` }
    else (verb.toLowerCase() === "drain" ? drain : lose).push(node)
  }
  return { add, drain, lose }
}
