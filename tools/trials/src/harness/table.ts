/** Renders rows as a Markdown table, so that what a command prints can be pasted into the manual. */
export const markdownTable = (
  header: ReadonlyArray<string>,
  rows: ReadonlyArray<ReadonlyArray<number | string>>
): string => {
  const widths = header.map((title, column) =>
    Math.max(title.length, ...rows.map((row) => `${row[column] ?? ""}`.length))
  )
  const line = (cells: ReadonlyArray<number | string>): string =>
    `| ${cells.map((cell, column) => `${cell}`.padEnd(widths[column] ?? 0)).join(" | ")} |`
  return [line(header), line(widths.map((width) => "-".repeat(width))), ...rows.map(line)].join("\n")
}

/** Such as "1.5 s". */
export const seconds = (millis: number): string => `${(millis / 1000).toFixed(1)} s`

/** Such as "12,345". */
export const whole = (amount: number): string => Math.round(amount).toLocaleString("en")
