/** The metrics of this process for Prometheus. */
import { Context } from "effect"
import * as PrometheusMetrics from "effect/observability/PrometheusMetrics"

/** All metrics in Prometheus's text format, named as an agent names them. */
export const metricsText = (): string => PrometheusMetrics.formatUnsafe(Context.empty(), { prefix: "coterie" })
