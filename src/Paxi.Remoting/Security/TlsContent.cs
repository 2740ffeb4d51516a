using Akka.Configuration;
using Paxi.Actors.Configuration;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Security;

/// <summary>
/// The section <c>paxi.tls</c>, with null for unset values. It is not a record, because a record would print the
/// password.
/// </summary>
internal sealed class TlsPaths
{
    public string? Certificate { get; private init; }

    public string? Key { get; private init; }

    public string? Password { get; private init; }

    public string? Authority { get; private init; }

    /// <summary>Null when TLS is off.</summary>
    /// <param name="section">The section <c>paxi</c>.</param>
    /// <exception cref="ConfigurationException">A key is named and no certificate.</exception>
    public static TlsPaths? Of(Config? section)
    {
        var paths = new TlsPaths
        {
            Certificate = File("certificate"),
            Key = File("key"),
            Password = Text("password"),
            Authority = File("authority"),
        };
        return paths is { Certificate: null, Key: not null }
            ? throw new ConfigurationException(
                "paxi.tls.key is set, but paxi.tls.certificate is not: set it to the certificate of that key")
            : paths is { Certificate: null, Authority: null } ? null : paths;

        string? Text(string key) =>
            section is { IsEmpty: false } && section.GetString($"tls.{key}") is { Length: > 0 } text ? text : null;
        string? File(string key) => Text(key) is { } path ? Path.GetFullPath(path) : null;
    }

    /// <summary>Builds the configuration section <c>paxi.tls</c>.</summary>
    public static Config ToConfig(string? certificate, string? key, string? password, string? authority) =>
        ConfigurationFactory.ParseString($$"""
        paxi.tls {
          certificate = {{HoconValues.Quote(certificate ?? "")}}
          key = {{HoconValues.Quote(key ?? "")}}
          password = {{HoconValues.Quote(password ?? "")}}
          authority = {{HoconValues.Quote(authority ?? "")}}
        }
        """);

    public Config ToConfig() => ToConfig(Certificate, Key, Password, Authority);
}

/// <summary>
/// The bytes of the files, empty for a file that is not configured. Modification times are not enough to detect a
/// change, because files may be swapped through symbolic links.
/// </summary>
internal sealed class TlsContent(byte[] certificate, byte[] key, byte[] authority)
{
    private const int MaxBytes = 1 << 20;

    public byte[] Certificate { get; } = certificate;

    public byte[] Key { get; } = key;

    public byte[] Authority { get; } = authority;

    /// <exception cref="ConfigurationException">A file cannot be read.</exception>
    public static TlsContent Read(TlsPaths paths) =>
        new(Read("certificate", paths.Certificate), Read("key", paths.Key), Read("authority", paths.Authority));

    public bool IsSameAs(TlsContent other) =>
        Certificate.AsSpan().SequenceEqual(other.Certificate) && Key.AsSpan().SequenceEqual(other.Key)
        && Authority.AsSpan().SequenceEqual(other.Authority);

    private static byte[] Read(string key, string? path)
    {
        if (path is null)
        {
            return [];
        }

        try
        {
            using var file = new FileStream(
                path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
            var length = file.Length <= MaxBytes ? file.Length : throw new IOException("it is larger than 1 MiB");
            var bytes = new byte[length];
            file.ReadExactly(bytes);
            return bytes;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            var reason = fault is FileNotFoundException or DirectoryNotFoundException ? "no such file" : fault.Message;
            throw new ConfigurationException($"paxi.tls.{key} = {path}: {reason}", fault);
        }
    }
}
