using System.Diagnostics;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Node.Administration;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Cli;

/// <summary>How a <see cref="ChangeRequest{T}"/> ended.</summary>
/// <param name="Reason">Null if the change is done.</param>
/// <param name="Value">Null unless the change is done, and the response can be read.</param>
internal sealed record ChangeResult<T>(ChangeOutcome Outcome, string? Reason, T? Value = null)
    where T : class
{
    /// <summary>Prints the result, and returns the exit status.</summary>
    /// <param name="advice">What the user can do about an unknown outcome.</param>
    public int Report(CliContext context, string subcommand, string advice, Action<T> print)
    {
        if (Value is not null)
        {
            print(Value);
            return ExitStatus.Good;
        }

        if (Outcome == ChangeOutcome.Refused)
        {
            context.Error.WriteLine($"{context.NameOf(subcommand)}: {Reason}");
            return ExitStatus.Failed;
        }

        var reason = Reason ?? "the answer cannot be read";
        context.Error.WriteLine($"{context.NameOf(subcommand)}: {reason}; the change may still complete; {advice}");
        return ExitStatus.Undecided;
    }
}

/// <summary>Requests a change of the voters or of the placement, and waits for its outcome.</summary>
internal sealed class ChangeRequest<T>(IClusterAccess cluster, AdminCall<T> request)
    where T : class
{
    /// <summary>The result that an epoch shows if no response does; null unless it proves the change.</summary>
    public Func<Epoch, T?> ResultIn { get; init; } = static _ => null;

    /// <summary>How much longer than other changes this one may take.</summary>
    public TimeSpan ExtraTime { get; init; }

    public TimeSpan PollInterval { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <param name="drivers">The voters to ask in turn. Each may accept changes only from its own machine.</param>
    /// <exception cref="OperationCanceledException">It was cancelled before anything was requested.</exception>
    public async Task<ChangeResult<T>> SendAsync(IReadOnlyList<ReplicaId> drivers, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var timeout = EpochOptions.Create(cluster.Settings.Section).ChangeTimeout + ExtraTime;
        var longestHold = TimeSpan.FromSeconds(MembersEndpoint.MaxWaitSeconds) + ReplicaApi.CallTimeout;

        // The long timeout is for the outcome, and not for the connection.
        using var admin = new AdminClient(new ReplicaApi(cluster.CreateHttpClient(), longestHold), cluster.Channel)
        {
            ConnectTimeout = null,
        };
        try
        {
            var answer = await AdminClient.AskUntilAllowedAsync(drivers, driver => WaitAsync(
                driver, admin.AskAsync(cluster.Settings.Find(driver), request, cancellation), timeout, cancellation));
            return answer.Problem is { } problem
                ? new(answer.IsUndecided ? ChangeOutcome.Unknown : ChangeOutcome.Refused, problem)
                : new(ChangeOutcome.Done, null, answer.Value);
        }
        catch (OperationCanceledException)
        {
            return new(ChangeOutcome.Unknown, "interrupted");
        }
    }

    /// <summary>Waits for the final response to a request that was sent.</summary>
    public async Task<ReplicaAnswer<T>> WaitAsync(
        ReplicaId driver, Task<ReplicaAnswer<T>> response, TimeSpan timeout, CancellationToken cancellation)
    {
        var limit = new WaitLimit(timeout);
        var answer = await WaitWhileHeldAsync(driver, response, limit, cancellation);
        if (answer is { Kind: AnswerKind.InProgress })
        {
            answer = await PollAfterEarlyResponseAsync(driver, limit, cancellation);
        }

        return answer ?? new(driver, AnswerKind.Unknown,
            FormattableString.Invariant($"{driver} reported no outcome in {limit.Elapsed.TotalSeconds:0} s"));
    }

    /// <summary>
    /// The replica holds the request until the change ends, because only that response has the reason for a refusal.
    /// It also decides when a state transfer has stalled, so a joint epoch extends the wait.
    /// </summary>
    /// <returns>Null if the limit is reached.</returns>
    private async Task<ReplicaAnswer<T>?> WaitWhileHeldAsync(
        ReplicaId driver, Task<ReplicaAnswer<T>> response, WaitLimit limit, CancellationToken cancellation)
    {
        while (!limit.IsReached)
        {
            var pause = Task.Delay(PollInterval, cancellation);
            if (await Task.WhenAny(response, pause) == response)
            {
                return await response;
            }

            await pause;
            if (limit.IsOverdue)
            {
                limit.CountPoll(isChangeRunning: await ReadEpochAsync(driver, cancellation) is { IsJoint: true });
            }
        }

        return null;
    }

    /// <summary>A replica holds a request for at most an hour, and removing a lost zone can take longer.</summary>
    /// <returns>Null if the limit is reached.</returns>
    private async Task<ReplicaAnswer<T>?> PollAfterEarlyResponseAsync(
        ReplicaId driver, WaitLimit limit, CancellationToken cancellation)
    {
        while (!limit.IsReached)
        {
            await Task.Delay(PollInterval, cancellation);
            if (await ReadEpochAsync(driver, cancellation) is { IsJoint: false } epoch && ResultIn(epoch) is { } result)
            {
                return new(driver, AnswerKind.Done, null, result);
            }

            limit.CountPoll(isChangeRunning: false);
        }

        return null;
    }

    private async Task<Epoch?> ReadEpochAsync(ReplicaId driver, CancellationToken cancellation) =>
        (await cluster.Admin.AskAsync(cluster.Settings.Find(driver), AdminCalls.Members, cancellation)).Value;

    /// <summary>Ends the wait when, after the timeout, several successive polls have found no running change.</summary>
    private sealed class WaitLimit(TimeSpan timeout)
    {
        private const int MaxIdlePolls = 20;

        private readonly Stopwatch _clock = Stopwatch.StartNew();
        private int _idlePolls;

        public TimeSpan Elapsed => _clock.Elapsed;

        public bool IsOverdue => Elapsed >= timeout;

        public bool IsReached => _idlePolls >= MaxIdlePolls;

        public void CountPoll(bool isChangeRunning) => _idlePolls = IsOverdue && !isChangeRunning ? _idlePolls + 1 : 0;
    }
}
