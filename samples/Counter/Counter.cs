using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Clients;

namespace Paxi.Samples.Counting;

public sealed record Increment;

/// <summary>The only writer of a number in the store. It answers each increment with the new number.</summary>
public sealed class Counter : ReceiveActor
{
    private const string Key = "count";
    private const int MaxAttempts = 5;

    private readonly IActorRef _client;

    /// <param name="client">Paxi's client actor, real or simulated.</param>
    /// <param name="startsOver">Turns on the mistake that the test finds.</param>
    public Counter(IActorRef client, bool startsOver)
    {
        _client = client;
        ReceiveAsync<Increment>(async _ =>
        {
            var count = await ReadAsync();
            var reply = await _client.Ask<Reply>(IncrementFrom(count));
            if (reply.Outcome != Outcome.Done)
            {
                if (startsOver)
                {
                    // Wrong: after an unknown outcome, this read may already include the increment.
                    count = await ReadAsync();
                }

                // Repeating the same compare-and-set is safe, because only one attempt can find the expected value.
                await RepeatUntilDoneAsync(IncrementFrom(count));
            }

            Sender.Tell(count + 1);
        });
    }

    private static CompareAndSet IncrementFrom(int count) => new(Key, count == 0 ? null : $"{count}", $"{count + 1}");

    private async Task<int> ReadAsync() =>
        int.Parse((await RepeatUntilDoneAsync(new Get(Key))).Text ?? "0", CultureInfo.InvariantCulture);

    private async Task<Reply> RepeatUntilDoneAsync(Command command)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var reply = await _client.Ask<Reply>(command);
            if (reply.Outcome == Outcome.Done)
            {
                return reply;
            }
        }

        throw new TimeoutException($"The store is unavailable: {MaxAttempts} attempts of {command} failed.");
    }
}
