using System.Globalization;
using System.Text.Json;
using System.Threading.Channels;
using Paxi.Tests;

namespace Paxi.Upgrade;

internal enum Outcome
{
    Done,

    /// <summary>Certainly without effect.</summary>
    Failed,

    Unknown,
}

internal interface IClient : IAsyncDisposable
{
    /// <summary>
    /// Makes a key that holds <paramref name="value"/> - 1 hold <paramref name="value"/>; 0 is absent.
    /// </summary>
    Task<Outcome> WriteAsync(string key, long value);
}

/// <summary>Puts to one replica, and to the next when nobody listens there.</summary>
internal sealed class RestClient(Replicas replicas, int number) : IClient
{
    public async Task<Outcome> WriteAsync(string key, long value)
    {
        for (var attempt = 0; attempt < Deployment.Count; attempt++)
        {
            try
            {
                var text = new StringContent(value.ToString(CultureInfo.InvariantCulture));
                using var answer =
                    await replicas.Http.PutAsync(replicas.Rest((number + attempt) % Deployment.Count, key), text);
                return answer.IsSuccessStatusCode ? Outcome.Done
                    : answer.Headers.TryGetValues("Outcome", out var told) && told.Contains("failed") ? Outcome.Failed
                    : Outcome.Unknown;
            }
            catch (HttpRequestException refused) when (refused.HttpRequestError == HttpRequestError.ConnectionError)
            {
                // Nothing was sent.
            }
            catch (Exception broken) when (Polling.IsNoAnswer(broken))
            {
                return Outcome.Unknown;
            }
        }

        return Outcome.Failed;
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}

/// <summary>
/// Compares and sets through one session of the old program's own client, over Akka.Remote, which outlives every
/// replica that it began with.
/// </summary>
internal sealed class ShellClient : IClient
{
    private readonly Channel<string?> _answers = Channel.CreateUnbounded<string?>();
    private readonly TestProcess _shell;

    public ShellClient(Replicas replicas, string program)
    {
        _shell = replicas.Run(program, ["shell"], line => _answers.Writer.TryWrite(line));

        // A write may fail during the upgrade. A release that never stops a script only prints an error for this line.
        _shell.Input.WriteLine("set +e");
    }

    public async Task<Outcome> WriteAsync(string key, long value)
    {
        var expected = value == 1 ? "--absent" : $"{value - 1}";
        await _shell.Input.WriteLineAsync(value == 1 ? $"cas {key} {value} {expected} --json"
            : $"cas {key} {expected} {value} --json");
        await _shell.Input.FlushAsync();
        var line = await _answers.Reader.ReadAsync()
            ?? throw new UpgradeException("the old program's shell has ended");
        using var answer = JsonDocument.Parse(line);
        return answer.RootElement.GetProperty("outcome").GetString() switch
        {
            "done" when answer.RootElement.GetProperty("swapped").GetBoolean() => Outcome.Done,
            "done" => throw new UpgradeException($"{key} does not hold {expected}, which was acknowledged: {line}"),
            "failed" => Outcome.Failed,
            _ => Outcome.Unknown,
        };
    }

    public async ValueTask DisposeAsync()
    {
        _shell.Input.Close();
        await _shell.ExitStatusAsync(Timeout.InfiniteTimeSpan);
    }
}
