using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using Paxi.Node.Embedded;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Administration;

/// <summary>
/// Sends <see cref="AdminCalls"/> to individual replicas: over REST to those with a REST address, and over
/// Akka.Remote to the others. Every call is bounded and returns an answer, even if the replica is down.
/// </summary>
/// <param name="rest">This instance owns it.</param>
/// <param name="channel">Null if a replica without a REST address cannot be asked.</param>
internal sealed class AdminClient(ReplicaApi rest, AdminChannel? channel) : IDisposable
{
    /// <summary>The timeout of a connection over Akka.Remote; null for the default.</summary>
    public TimeSpan? ConnectTimeout { get; init; } = rest.Timeout;

    /// <summary>
    /// Asks one replica after another, until one does not forbid the request. Each accepts a change from its own
    /// machine, and only the replicas know which of them is local.
    /// </summary>
    public static async Task<ReplicaAnswer<T>> AskUntilAllowedAsync<T>(
        IReadOnlyList<ReplicaId> replicas, Func<ReplicaId, Task<ReplicaAnswer<T>>> ask)
        where T : class
    {
        for (var index = 0; ; index++)
        {
            var answer = await ask(replicas[index]);
            if (answer.Kind != AnswerKind.Forbidden || index == replicas.Count - 1)
            {
                return answer;
            }
        }
    }

    /// <summary>Keeps a subcommand from reporting replicas as silent if they cannot take its request.</summary>
    /// <exception cref="NoAnswerException">There is no response, and a replica does not support it.</exception>
    public static void RequireSupport<T>(ImmutableArray<ReplicaAnswer<T>> answers)
        where T : class
    {
        if (!answers.Any(static answer => answer.HasResponded)
            && answers.FirstOrDefault(static answer => answer.Kind == AnswerKind.Unsupported) is { } unsupported)
        {
            throw new NoAnswerException($"{unsupported.Id}: {unsupported.Problem}");
        }
    }

    /// <summary>Asks all replicas concurrently. The answers are in the order of the replicas.</summary>
    /// <exception cref="DeniedException">A replica denies the request, and none succeeds or times out.</exception>
    public async Task<ImmutableArray<ReplicaAnswer<T>>> AskAllAsync<T>(
        IEnumerable<ReplicaAddress> replicas, AdminCall<T> request, CancellationToken cancellation)
        where T : class
    {
        var answers = await Task.WhenAll(replicas.Select(replica => AskAsync(replica, request, cancellation)));
        return answers.Any(static answer => answer.HasResponded || answer.IsLate)
            ? [.. answers]
            : [.. answers.Select(static answer => answer.UnlessDenied())];
    }

    /// <exception cref="OperationCanceledException">The caller's own cancellation.</exception>
    public async Task<ReplicaAnswer<T>> AskAsync<T>(
        ReplicaAddress replica, AdminCall<T> request, CancellationToken cancellation)
        where T : class
    {
        if (replica.Rest is null)
        {
            return await AskOverRemoteAsync(replica, request.OverRemote, cancellation);
        }

        var (id, kind, problem, body) = await rest.SendAsync(replica, request.Path, request.Json, cancellation);
        var answer = new ReplicaAnswer<T>(id, kind, problem, body is null ? null : request.Parse(body));
        return await RepeatOverLoopbackAsync(answer, replica, request.OverRemote, cancellation);
    }

    /// <summary>Uses Akka.Remote even if the replica has a REST address.</summary>
    /// <exception cref="OperationCanceledException">The caller's own cancellation.</exception>
    public async Task<ReplicaAnswer<T>> AskOverRemoteAsync<T>(
        ReplicaAddress replica, Func<RemoteAdmin, Task<T>> request, CancellationToken cancellation)
        where T : class
    {
        if (channel is null)
        {
            return new(replica.Id, AnswerKind.Unsupported, ReplicaApi.NoHttpAddress);
        }

        var answer = await AskOverAsync(channel, replica, request, cancellation);
        return await RepeatOverLoopbackAsync(answer, replica, request, cancellation);
    }

    public void Dispose() => rest.Dispose();

    /// <summary>
    /// A forbidden request has had no effect. The advertised address is still asked first, because the loopback
    /// address may be a load balancer or a published port, through which the replica would forbid more.
    /// </summary>
    private async Task<ReplicaAnswer<T>> RepeatOverLoopbackAsync<T>(
        ReplicaAnswer<T> first, ReplicaAddress replica, Func<RemoteAdmin, Task<T>> request,
        CancellationToken cancellation)
        where T : class
    {
        if (first.Kind != AnswerKind.Forbidden || channel?.FindLoopback(replica.Id) is not { } loopback)
        {
            return first;
        }

        // If the request was not delivered, the first answer lets the caller go on to the next replica.
        var second = await AskOverAsync(loopback, replica, request, cancellation);
        return second.Kind is AnswerKind.Unsupported or AnswerKind.Failed or AnswerKind.ConnectTimedOut
            ? first
            : second;
    }

    private async Task<ReplicaAnswer<T>> AskOverAsync<T>(
        AdminChannel chosen, ReplicaAddress replica, Func<RemoteAdmin, Task<T>> request, CancellationToken cancellation)
        where T : class
    {
        try
        {
            var connection = await chosen.ConnectAsync(replica, ConnectTimeout, cancellation);
            var remote = new RemoteAdmin(connection, rest.Timeout ?? AdminChannel.DefaultTimeout, cancellation);
            return new(replica.Id, AnswerKind.Done, null, await request(remote));
        }
        catch (AdminException failure)
        {
            return new(replica.Id, KindOf(failure.Outcome), failure.Message);
        }
    }

    private static AnswerKind KindOf(AdminOutcome failure) => failure switch
    {
        AdminOutcome.Refused => AnswerKind.Conflict,
        AdminOutcome.Forbidden => AnswerKind.Forbidden,
        AdminOutcome.Denied => AnswerKind.Denied,
        AdminOutcome.Unsupported => AnswerKind.Unsupported,
        AdminOutcome.Unreachable => AnswerKind.Failed,
        AdminOutcome.Silent => AnswerKind.ConnectTimedOut,
        _ => AnswerKind.Unknown,
    };
}
