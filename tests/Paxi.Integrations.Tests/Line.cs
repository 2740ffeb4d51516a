using System.Collections.Concurrent;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Integrations.Tests;

/// <summary>The way from one user to a real store, on which commands and answers can be lost, held up and overheard.</summary>
internal sealed class Line(IPaxiClient store) : IPaxiClient
{
    public static Reply Lost { get; } = new() { Outcome = Outcome.Unknown, Error = "no answer" };

    public bool IsCut { get; set; }

    /// <summary>The answer to a command; null to let it pass.</summary>
    public Func<Command, Task<Reply>?>? Intercept { get; set; }

    public Action<Command, CancellationToken>? OnSend { get; set; }

    public ConcurrentQueue<Reply> Replies { get; } = new();

    public async Task<Reply> SendAsync(Command command, CancellationToken cancellationToken = default)
    {
        OnSend?.Invoke(command, cancellationToken);
        var reply = await (Intercept?.Invoke(command)
            ?? (IsCut ? Task.FromResult(Lost) : store.SendAsync(command, cancellationToken)));
        Replies.Enqueue(reply);
        return reply;
    }

    // The packages use only the members that are built on SendAsync.
    Task<ReadOnlyMemory<byte>?> IPaxiClient.GetAsync(string key, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task<ReadOnlyMemory<byte>?> IPaxiClient.GetAsync(string key, ReadMode mode, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task<string?> IPaxiClient.GetStringAsync(string key, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task<ReadOnlyMemory<byte>?> IPaxiClient.SetAsync(
        string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task<string?> IPaxiClient.SetAsync(string key, string value, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task<ReadOnlyMemory<byte>?> IPaxiClient.DeleteAsync(string key, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task<Swap<ReadOnlyMemory<byte>?>> IPaxiClient.CompareAndSetAsync(
        string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task<Swap<string?>> IPaxiClient.CompareAndSetAsync(
        string key, string? expected, string value, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task<IReadOnlyList<Reply>> IPaxiClient.TransactAsync(
        IReadOnlyList<KeyCommand> commands, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task<IReadOnlyList<ReadOnlyMemory<byte>>> IPaxiClient.HistoryAsync(
        string key, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task<ReadOnlyMemory<byte>> IPaxiClient.InvokeAsync(
        ReadOnlyMemory<byte> body, bool isReadOnly, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task<Siblings> IPaxiClient.GetSiblingsAsync(string key, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task IPaxiClient.SetAfterAsync(
        string key, ReadOnlyMemory<byte> value, string context, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task IPaxiClient.SetAfterAsync(string key, string value, string context, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    Task IPaxiClient.DeleteAfterAsync(string key, string context, CancellationToken cancellationToken) =>
        throw new NotSupportedException();
}
