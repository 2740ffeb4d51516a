using Microsoft.AspNetCore.Http;
using Paxi.Actors.Replicas;
using Paxi.Node.Monitoring;

namespace Paxi.Node.Etcd;

// A failed check returns 503. These return 200:
//
//   /livez, /livez/serializable_read   the replica responds within 3 s
//   /readyz/serializable_read          it is running, with or without a quorum
//   /readyz/data_corruption            its history has not diverged from that of the others
//   /readyz/linearizable_read          REST's /health returns ok
//   /readyz                            these three pass; ?exclude=NAME skips one, and ?verbose is ignored
//   /health                            it is ready, and there is no NOSPACE alarm, or ?exclude=NOSPACE is given
//   /health?serializable=true          it responds, its journal has not failed, and there is no alarm

/// <summary>etcd's health checks. They need no permission, so their reasons give no details.</summary>
internal sealed class HealthChecks(HealthProbe probe, bool needsLeader)
{
    private const string NoAnswer = "the replica does not answer";
    private const string NotReady = "not ready";

    private readonly (string Path, string Name, Func<ParsedStatus, bool> Passes)[] _checks =
    [
        ("/livez", "serializable_read", static _ => true),
        ("/readyz", "data_corruption", static status => !status.Links.HasDiverged),
        ("/readyz", "serializable_read", static status => status.State == ReplicaState.Running),
        ("/readyz", "linearizable_read", status => status.FindProblem(needsLeader) is null),
    ];

    /// <summary>Whether the path is <c>/livez</c>, <c>/readyz</c> or one of their checks.</summary>
    public bool Serves(string path) => ChecksOf(path, QueryCollection.Empty).Any();

    /// <returns>Null if the checks of that path pass.</returns>
    public async Task<string?> WhyFailingAsync(string path, IQueryCollection query)
    {
        var status = await probe.StatusAsync();
        return status is null ? NoAnswer : ChecksOf(path, query).All(passes => passes(status)) ? null : NotReady;
    }

    /// <returns>Null if <c>/health</c> passes.</returns>
    public async Task<string?> WhyUnhealthyAsync(IQueryCollection query)
    {
        var status = await probe.StatusAsync();

        // The serializable check is a liveness probe. A restart does not help a replica that waits for others.
        var passes = status is not null && (query["serializable"] == "true"
            ? status.State != ReplicaState.Failed
            : status.FindProblem(needsLeader) is null);
        var hasAlarm = status?.Quota.FullReplica is not null && !query["exclude"].Contains("NOSPACE");
        return !passes ? NotReady : hasAlarm ? "ALARM NOSPACE" : null;
    }

    private IEnumerable<Func<ParsedStatus, bool>> ChecksOf(string path, IQueryCollection query) => _checks
        .Where(check => path == $"{check.Path}/{check.Name}"
            || (path == check.Path && !query["exclude"].Contains(check.Name)))
        .Select(static check => check.Passes);
}
