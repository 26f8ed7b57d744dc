"""Runs Nova's API and conductor in one process, so that they need no message broker.

The scheduler and Placement are replaced: every server ends in ERROR, as in a cloud that is full.
"""

import nova.monkey_patch  # It must precede the other imports.

import sys
from unittest import mock

from nova import config, exception, objects, service
from nova.conductor import rpcapi
from nova.scheduler.client import query, report
from oslo_log import log


def no_valid_host(*args, **kwargs):
    raise exception.NoValidHost(reason="There are not enough hosts available.")


config.parse_args(sys.argv)
log.setup(config.CONF, "nova")
objects.register_all()
query.SchedulerQueryClient.select_destinations = no_valid_host
report.report_client_singleton = mock.Mock()
service.Service.create(binary="nova-conductor", topic=rpcapi.RPC_TOPIC).start()
api = service.WSGIService("osapi_compute")
api.start()
api.wait()
