/* lib/control/doctor/findings_metric.h: the metric linera_findings.
 *
 * A scrape must not wait for other nodes. So it shows the last examination, and starts the next one
 * in the background. Only the three live nodes with the lowest ids do that, because each examination
 * queries all nodes. */
#ifndef LINERA_CONTROL_DOCTOR_FINDINGS_METRIC_H
#define LINERA_CONTROL_DOCTOR_FINDINGS_METRIC_H

#include "control/plane.h"

struct examination;
struct findings_metric;

struct findings_metric *findings_metric_new(struct env *env);
/* End the examination in progress, and start no other. Call it before SQL stops. */
void MAY_YIELD          findings_metric_stop(struct findings_metric *m);
void                    findings_metric_free(struct findings_metric *m);

void findings_metric_note(struct findings_metric *m, const struct examination *all);
/* Register the metric for one scrape, and unregister it. Neither yields. */
void findings_metric_show(struct control_plane *p);
void findings_metric_hide(const struct control_plane *p);

#endif
