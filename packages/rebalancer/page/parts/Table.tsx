/** A table that stays quick with any number of rows: it shows one page of them, and a filter once there are more. */
import type { ComponentChildren } from "preact"
import { useState } from "preact/hooks"

import { Empty } from "./Card.tsx"
import { whole } from "./format.ts"

/** One column. */
export interface Column<Row> {
  readonly title: string
  readonly cell: (row: Row) => ComponentChildren
  /** `wide` takes the spare room, `number` aligns right, `buttons` hides the title, and `minor` is left out on a phone. */
  readonly kind?: "wide" | "wide minor" | "number" | "number minor" | "buttons" | "minor"
  /** Shown under the title, such as a scale. */
  readonly below?: ComponentChildren
  /** False leaves the column out. */
  readonly when?: boolean
}

interface TableProps<Row> {
  /** What the rows are, in the plural. */
  readonly of: string
  readonly rows: ReadonlyArray<Row>
  readonly columns: ReadonlyArray<Column<Row>>
  /** Identifies a row from update to update, so that it keeps the focus. */
  readonly keyOf: (row: Row) => string
  /** What the filter searches. Default: the key. */
  readonly textOf?: (row: Row) => string
  readonly pageSize?: number
}

/** The first column names the row. */
export const Table = <Row,>({ columns, keyOf, of, pageSize = 25, rows, textOf = keyOf }: TableProps<Row>) => {
  const [filter, setFilter] = useState("")
  const [wanted, setPage] = useState(0)
  const matching = rows.filter((row) => filter === "" || textOf(row).toLowerCase().includes(filter.toLowerCase()))
  const lastPage = Math.max(0, Math.ceil(matching.length / pageSize) - 1)
  const page = Math.min(wanted, lastPage)
  const shown = matching.slice(page * pageSize, (page + 1) * pageSize)
  return (
    <>
      {(rows.length > pageSize || filter !== "") && (
        <div class="pager">
          <input
            type="search"
            aria-label={`Filter ${of}`}
            placeholder={`Filter ${of}`}
            value={filter}
            onInput={({ currentTarget }) => (setFilter(currentTarget.value), setPage(0))}
          />
          <span>
            {whole(Math.min(matching.length, page * pageSize + 1))}–{whole(page * pageSize + shown.length)} of{" "}
            {whole(matching.length)}
          </span>
          <button
            aria-label={`Previous ${of}`}
            aria-disabled={page === 0}
            onClick={() => setPage(Math.max(0, page - 1))}
          >
            ‹
          </button>
          <button aria-label={`Next ${of}`} aria-disabled={page === lastPage} onClick={() => setPage(page + 1)}>
            ›
          </button>
        </div>
      )}
      {shown.length === 0 ? (
        <Empty>No {filter === "" ? of : `${of} match the filter`}.</Empty>
      ) : (
        <Rows of={of} rows={shown} keyOf={keyOf} columns={columns.filter(({ when }) => when !== false)} />
      )}
    </>
  )
}

const Rows = <Row,>({ columns, keyOf, of, rows }: TableProps<Row>) => (
  <div class="scroll" tabIndex={0} role="group" aria-label={of}>
    <table>
      <thead>
        <tr>
          {columns.map(({ below, kind, title }) => (
            <th key={title} scope="col" class={kind}>
              <span class={kind === "buttons" ? "unseen" : undefined}>{title}</span>
              {below}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)}>
            {columns.map(({ cell, kind, title }, index) =>
              index === 0 ? (
                <th key={title} scope="row" class={kind}>
                  {cell(row)}
                </th>
              ) : (
                <td key={title} class={kind}>
                  {cell(row)}
                </td>
              )
            )}
          </tr>
        ))}
      </tbody>
    </table>
  </div>
)
