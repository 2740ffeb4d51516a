using Akka.Actor;
using Microsoft.AspNetCore.Http;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>A request to transfer leadership. REST and etcd's API share its access rule and its messages.</summary>
internal static class LeaderTransfer
{
    /// <summary>The parameter of <c>/members</c> that names the next leader.</summary>
    public const string Parameter = "leader";

    /// <summary>Shorter than the timeout of the command line's REST calls.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2.5);

    /// <summary>Why <c>paxi.epochs.changes</c> forbids a transfer by this caller; null if it allows one.</summary>
    public static string? WhyForbidden(HttpContext context, MemberChangeAccess changes) =>
        MembersEndpoint.WhyForbidden(context, changes) is { } refusal
            ? $"a transfer is restricted like a membership change: {refusal}"
            : null;

    public static async Task<TransferResult> RequestAsync(
        ReplicaAccess access, ReplicaId target, CancellationToken cancellation)
    {
        try
        {
            return await new ReplicaAdmin(access.Replica, Timeout, cancellation)
                .TransferLeadershipAsync(new TransferLeadership(target));
        }
        catch (AskTimeoutException)
        {
            return new TransferResult(TransferOutcome.TimedOut, null);
        }
    }

    /// <summary>The response to a successful transfer. Clients compare it, so it is part of the wire format.</summary>
    public static string Success(ReplicaId target) => $"{target} is the leader";

    public static string Explain(TransferResult result, ReplicaId self, string algorithm, ReplicaId target) =>
        result.Outcome switch
        {
            TransferOutcome.Transferred or TransferOutcome.AlreadyLeader => Success(target),
            TransferOutcome.NotLeader when result.Leader is { } leader =>
                $"{self} is not the leader; send the request to {leader}",
            TransferOutcome.NotLeader => $"{self} knows no leader; try again when one is elected",
            TransferOutcome.InvalidTarget => $"{target} is not a voter; only a voter can be the leader",
            TransferOutcome.NotSupported => $"{algorithm} has no single leader that can be moved",
            TransferOutcome.InProgress => "another leadership transfer is in progress; try again when it has ended",
            TransferOutcome.TargetUnavailable =>
                $"{target} cannot take over: it is unreachable, lagging or stopping, or does not reach a quorum",
            _ => $"the transfer to {target} timed out and may still complete",
        };

    /// <summary>Serves <c>/members?leader=ID</c>.</summary>
    public static async Task<AdminResponse> ServeAsync(
        HttpContext context, RestPath path, ReplicaAccess access, MemberChangeAccess changes)
    {
        if (WhyForbidden(context, changes) is { } refusal)
        {
            return AdminResponse.Forbidden(refusal);
        }

        if (!ReplicaId.TryParse(path.Parameter(Parameter), out var target)
            || (path.Parameter("add") ?? path.Parameter("remove")) is not null)
        {
            return AdminResponse.Invalid(
                $"use /members?{Parameter}=ID with an ID of the form zone.node, and without add or remove");
        }

        var result = await RequestAsync(access, target, context.RequestAborted);
        var text = Explain(result, access.Self, access.Algorithm, target);
        return result.Outcome switch
        {
            TransferOutcome.Transferred or TransferOutcome.AlreadyLeader => AdminResponse.Ok(text),
            TransferOutcome.TimedOut => AdminResponse.Accepted(text),
            _ => AdminResponse.Conflict(text),
        };
    }
}
