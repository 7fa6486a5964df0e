"""A small cluster for the tests of job options. With `failovers`, each period of time starts with a new leader."""

from sparkd.core import events
from sparkd.core.features import JOB_OPTIONS
from sparkd.core.values import Policy, ProcessReport
from support.daemons.core_harness import CoreHarness, a_driver


class World(CoreHarness):
    def __init__(self, failovers=False, workers=2, features=(JOB_OPTIONS,), **policy):
        super().__init__(Policy(worker_timeout_s=4, **policy))
        self.failovers = failovers
        for number in range(workers):
            self.add_worker(f"w{number}", memory_mb=16384, features=features)

    def run(self, seconds=3):
        self.sync()
        if self.failovers:
            connected = [worker for worker in self.workers.values() if worker.connected]
            self.failover()
            for app_id in list(self.cluster.applications):
                self.handle(events.ApplicationConfirmed(app_id))
            for worker in connected:
                self.connect(worker)
        for _ in range(int(seconds)):
            self.pass_time(1)
            self.sync()

    def job(self, request_id="", **options):
        driver_id = self.submit(a_driver(**options), request_id)
        self.sync()
        return driver_id

    def rejection(self, **options):
        self.handle(events.SubmitDriver(0, a_driver(**options)))
        assert not self.answers[-1].ok
        return self.answers[-1].message

    def worker_of(self, driver_id):
        return self.workers[self.driver(driver_id).worker_id]

    def end(self, driver_id, code):
        self.exit(self.worker_of(driver_id), self.driver(driver_id).process_ref, code)
        self.sync()

    def report(self, driver_id, state, **more):
        driver = self.driver(driver_id)
        self.handle(events.ProcessChanged(driver.worker_id, ProcessReport(driver.process_ref, state, *driver.cores_and_memory_mb, **more)))

    def cut_off(self, driver_id):
        self.disconnect(worker := self.worker_of(driver_id))
        self.run(10)
        return worker

    def at(self, driver_id):
        return self.driver(driver_id).state, self.driver(driver_id).attempt

    def cores(self, app_id):
        return self.cluster.find_application(app_id).cores_granted
