using System.Text;
using System.Text.Json;
using Akka.Actor;
using Paxi.Actors.Administration;
using Paxi.Actors.Clients;
using Paxi.Actors.Discovery;
using Paxi.Actors.Security;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Embedded;

/// <summary>A request to an embedded replica has no result. The message is one line for the user.</summary>
internal sealed class AdminException(AdminOutcome outcome, string reason) : IOException(reason)
{
    private const int MaxReasonLength = 1000;

    public AdminOutcome Outcome => outcome;

    /// <summary>A reason from a replica, which must not control the terminal.</summary>
    public static AdminException Reported(AdminOutcome outcome, string reason) =>
        new(outcome, ValueText.Show(Encoding.UTF8.GetBytes(reason), MaxReasonLength));

    public static AdminException TimedOut(AdminOutcome outcome, TimeSpan timeout) =>
        new(outcome, FormattableString.Invariant($"no answer within {timeout.TotalSeconds} s"));
}

/// <summary>Sends the requests of <see cref="AdminWire"/> to one process. A request is never repeated.</summary>
internal sealed class AdminConnection(ActorSystem system, IActorRef roster, ClusterInfo info)
{
    private static readonly TimeSpan s_checkInterval = TimeSpan.FromSeconds(1);

    /// <summary>How the replica described itself.</summary>
    public ClusterInfo Info => info;

    /// <exception cref="AdminException">There is no result.</exception>
    public async Task<T> AskAsync<T>(
        AdminOperation operation, object? arguments, TimeSpan timeout, CancellationToken cancellation)
    {
        if (!info.Serves(operation))
        {
            throw new AdminException(AdminOutcome.Unsupported, ReplicaApi.NoHttpAddress);
        }

        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            var reply = roster.Ask<object>(AdminJson.Write((byte)operation, arguments), timeout, ended.Token);
            await await Task.WhenAny(reply, UntilGoneAsync(ended.Token));
            return reply.IsCompleted
                ? Read<T>(await reply)
                : throw new AdminException(AdminOutcome.Unknown, "connection closed");
        }
        catch (AskTimeoutException)
        {
            throw AdminException.TimedOut(AdminOutcome.Unknown, timeout);
        }
        catch (JsonException)
        {
            throw new AdminException(AdminOutcome.Unknown, "its answer cannot be read; use a newer paxi");
        }
        finally
        {
            await ended.CancelAsync();
        }
    }

    private static T Read<T>(object reply) =>
        reply is not byte[] { Length: > 0 } bytes || !Enum.IsDefined((AdminOutcome)bytes[0]) ? throw new JsonException()
        : (AdminOutcome)bytes[0] == AdminOutcome.Done ? AdminJson.Read<T>(bytes)
        : throw AdminException.Reported((AdminOutcome)bytes[0], Encoding.UTF8.GetString(bytes.AsSpan(1)));

    /// <summary>A client may not watch a replica's actors, so it polls to notice that the process has ended.</summary>
    private async Task UntilGoneAsync(CancellationToken cancellation)
    {
        for (var found = roster; roster.Equals(found);)
        {
            await Task.Delay(s_checkInterval, cancellation);
            try
            {
                found = await RosterLookup.FindAsync(system, roster.Path.Address, s_checkInterval, cancellation);
            }
            catch (AskTimeoutException)
            {
                // A slow replica may still answer the request.
            }
        }
    }
}
