/** The metrics of this process for Prometheus. */
import { Context, Metric } from "effect"
import * as PrometheusMetrics from "effect/observability/PrometheusMetrics"

/**
 * The metrics of Effect's default registry and of the program's own registries, in Prometheus's text format. They are
 * named as an agent names them.
 */
export const metricsText = (own: Iterable<Metric.MetricRegistry> = []): string => {
  const registries = [Context.get(Context.empty(), Metric.MetricRegistry), ...own]
  const all = new Map(registries.flatMap((registry) => Array.from(registry)))
  return PrometheusMetrics.formatUnsafe(Context.make(Metric.MetricRegistry, all), { prefix: "coterie" })
}

export const metricsType = "text/plain; version=0.0.4; charset=utf-8"
