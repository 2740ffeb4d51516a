using Akka.Actor;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Administration;

/// <summary>Queries a replica's roles, and retries if they restart for a new epoch.</summary>
internal static class RolesRequests
{
    /// <summary>Sends a <see cref="RolesRequest"/> until the roles of some epoch have answered.</summary>
    /// <param name="request">Creates a request for each attempt, because stopped roles may have modified one.</param>
    /// <param name="timeout">The total timeout of all attempts.</param>
    /// <exception cref="AskTimeoutException">There was no answer in time.</exception>
    public static async Task<T> AskRolesAsync<T>(
        this IActorRef replica, Func<T> request, TimeSpan timeout, CancellationToken cancellation = default)
        where T : class
    {
        var end = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        for (long left; (left = end - Environment.TickCount64) > 0;)
        {
            // The continuation may take long, and must not run on the thread of the roles.
            if (await replica.Ask<object>(new RolesRequest(request()), TimeSpan.FromMilliseconds(left), cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding) is not RolesRestarted and T answer)
            {
                return answer;
            }
        }

        throw new AskTimeoutException($"the roles kept restarting for {timeout.TotalSeconds} s");
    }
}
